// A Compose service that prints its secrets. Every secret contains the word MARKED.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ContainerCluster } from "@steppe/cluster";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { newFolder } from "../chaos/databases/example.ts";
import { steppeIn } from "../support/chaos-command.ts";
import { prepareCompose, REDIS_IMAGE } from "./compose-projects.ts";

const PRINT = `echo "file $(cat /run/secrets/file)"; echo "variable $(cat /etc/variable)"
echo "password $$DB_PASSWORD"; echo "url $$DB_URL"; echo "user $$DB_USER"`;
const MASKED =
  "file [redacted]\n[redacted]\nvariable [redacted]\npassword [redacted]\nurl redis://shop:[redacted]@db\nuser shop_owner";
const CLUSTER = ["-regions", "eu", "-servers", "1", "-clients", "0", "-nats-nodes", "0", "-http-port", "0"];

/** A health check that is never due makes the start wait for the exit, however late that comes. */
const FAILS = ["exit 1", { healthcheck: { test: "true", interval: "1h" } }] as const;

function writeProject(thereafter: string, more: object = {}): string {
  const folder = newFolder();
  const app = {
    image: REDIS_IMAGE,
    command: ["sh", "-c", `mkdir /www; (${PRINT}) | tee /www/index.html; ${thereafter}`],
    stop_signal: "SIGKILL",
    environment: { DB_PASSWORD: 'MARKED"', DB_URL: "redis://shop:MARKED%2F4@db", DB_USER: "shop_owner" },
    secrets: ["file", { source: "variable", target: "/etc/variable" }],
    labels: { "steppe.region": "eu" },
    ...more,
  };
  const secrets = { file: { file: "key" }, variable: { environment: "FROM_DOT_ENV" } };
  writeFileSync(join(folder, "compose.yaml"), JSON.stringify({ services: { app }, secrets }));
  writeFileSync(join(folder, "key"), "MARKED-line-1\nMARKED-line-2\n");
  writeFileSync(join(folder, ".env"), "FROM_DOT_ENV=MARKED7\n");
  return folder;
}

function filesWithSecrets(folder: string): string[] {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((it) => it.isFile());
  return files.map((it) => join(it.parentPath, it.name)).filter((it) => readFileSync(it).includes("MARKED"));
}

beforeAll(prepareCompose);

test("a run on a running cluster masks the secrets that a service and its clients print", async () => {
  const folder = writeProject("exec httpd -f -p 80 -h /www");
  onTestFinished(async () => void (await steppeIn(folder, ["cluster", "down"])));
  const up = await steppeIn(folder, ["cluster", "up", "-compose", "compose.yaml", ...CLUSTER]);
  expect(up.code, up.stderr).toBe(0);
  expect(filesWithSecrets(join(folder, "cluster"))).toEqual([]);
  const scenario = `duration = "1s"
check {
  at      = "0s"
  from    = "eu"
  command = "node -e \\"fetch('http://app').then((it) => it.text()).then(console.log)\\"; false"
}`;
  writeFileSync(join(folder, "scenario.hcl"), scenario);

  const { code, stdout, stderr } = await steppeIn(folder, ["chaos", "run", "-report", "out", "scenario.hcl"]);

  expect(code, stderr).toBe(3);
  const read = (path: string) => readFileSync(join(folder, "out", path), "utf8");
  expect(read("logs/compose.logs/app-1.log").replace(/^\S+ /gm, "")).toBe(`${MASKED}\n`);
  for (const text of [stdout, read("result.json"), read("index.html"), read("junit.xml")])
    expect(text).toContain(MASKED.replaceAll("\n", " "));
  expect(stdout + stderr).not.toContain("MARKED");
  expect(filesWithSecrets(join(folder, "out"))).toEqual([]);
});

test("a failed start masks the secrets in the service's last output", async () => {
  const folder = writeProject(...FAILS);
  const run = ["-compose", "compose.yaml", "-probe", "echo MARKED-line-1", "-fault", "crash app", "-report", "out"];

  const { code, stdout, stderr } = await steppeIn(folder, ["chaos", "run", ...run, ...CLUSTER]);

  expect(code).toBe(1);
  expect(stderr.replace(/^ +/gm, "")).toContain(MASKED);
  expect(stdout + stderr).not.toContain("MARKED");
  expect(filesWithSecrets(join(folder, "out"))).toEqual([]);
});

test("the logs that the library keeps have the secrets masked", async () => {
  const folder = writeProject(...FAILS);
  const logFolder = join(folder, "logs");
  const shape = { regions: ["eu"], servers: 1, natsNodes: 0, clients: 0, tls: false } as const;

  await expect(ContainerCluster.start({ ...shape, compose: folder, logFolder })).rejects.toThrow("did not come up");

  const log = join(logFolder, `${readdirSync(logFolder)[0]}`, "compose.logs/app-1.log");
  expect(readFileSync(log, "utf8").replace(/^\S+ /gm, "")).toBe(`${MASKED}\n`);
  expect(filesWithSecrets(logFolder)).toEqual([]);
});
