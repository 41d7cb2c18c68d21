// What the gate leaves out of `-compose`: a search, a cluster in the background, and a project that does not come up.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ChaosResult } from "@steppe/chaos";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { chaos, newFolder } from "../chaos/databases/example.ts";
import { steppeIn } from "../support/chaos-command.ts";
import { everything, prepareCompose, REDIS_IMAGE, SHOP, SHOP_URL, statesOf } from "./compose-projects.ts";
import { ROOT } from "./engine.ts";

beforeAll(prepareCompose);

function projectOf(services: object): string {
  const file = join(newFolder(), "compose.yaml");
  writeFileSync(file, JSON.stringify({ services, volumes: { data: {} } }));
  return file;
}

test("a search gives each trial a fresh volume, and finds the crash that breaks the service", async () => {
  const before = everything();
  // It serves only at its first start on a volume.
  const command = ["sh", "-c", "mkdir /data/used && echo >/data/index.html && exec httpd -f -p 80 -h /data"];
  const app = { image: REDIS_IMAGE, command, ports: ["8080:80"], volumes: ["data:/data"] };
  const flags = ["-compose-regions", "app=eu", "-probe", SHOP_URL, "-kinds", "crash", "-max-job-recovery", "2s"];
  const limits = ["-seed", "1", "-replays", "1", "-shrink-for", "0s"];
  const result = await chaos(3, ["search", "-compose", projectOf({ app }), ...flags, ...limits]);
  expect(JSON.stringify(result)).not.toContain('"verdict":"error"');
  expect(JSON.stringify(result)).toMatch(/crash (eu|service:app)/);
  expect(everything()).toEqual(before);
});

test("cluster up -compose: the commands and a chaos run name its services, and down removes them", async () => {
  const [cwd, before] = [newFolder(), everything()];
  const cluster = (...args: string[]) => steppeIn(cwd, ["cluster", ...args]);
  onTestFinished(async () => void (await cluster("down")));
  const up = await cluster("up", "-compose", SHOP, "-nats-nodes", "0", "-http-port", "0");
  expect(up.stdout, up.stderr).toMatch(/^app +us +8080\ndb +eu +-$/m);

  expect((await cluster("crash", "db")).stdout).toMatch(/db-1 is down/);
  expect((await fetch(SHOP_URL)).status).toBe(503);
  expect((await cluster("restart", "db")).stdout).toMatch(/db-1 is running again/);

  const run = [
    "run",
    "-probe",
    "service:app/",
    "-probe",
    "tcp://db",
    "-probe",
    "tcp://db:6379",
    "-fault",
    "freeze app",
    "-duration",
    "7s",
  ];
  const { expectations } = await chaos<ChaosResult>(3, run, cwd);
  expect(expectations.slice(0, 3).map(({ status }) => status)).toEqual(["violated", "held", "held"]);

  const other = await steppeIn(cwd, ["chaos", "run", "-compose", join(ROOT, "examples/redis"), "-probe", "true"]);
  expect(other.stderr).toContain(`has another Compose project (${SHOP}`);

  expect(await cluster("down")).toMatchObject({ code: 0 });
  expect(everything()).toEqual(before);
});

test("a service that exits at its start is reported with its output, and nothing is left", async () => {
  const before = everything();
  const app = {
    image: REDIS_IMAGE,
    command: ["sh", "-c", "echo no licence >&2; exit 7"],
    labels: { "steppe.region": "us" },
  };
  const { error } = await chaos<ChaosResult>(1, ["run", "-compose", projectOf({ app }), "-probe", "true"]);
  expect(error).toContain("app-1 has exited with code 7. Its last output:\n  no licence");
  expect(everything()).toEqual(before);
});

test("the shop passes faults that spare its services, and the result has the other containers' states", async () => {
  const cwd = newFolder();
  const inAp = { image: REDIS_IMAGE, labels: { "steppe.region": "ap" }, init: true };
  const ping = "timeout 2 redis-cli -h queue ping";
  const services = {
    queue: { ...inAp, command: "redis-server --protected-mode no" },
    worker: { ...inAp, restart: "always", command: ["sh", "-c", `while ${ping}; do sleep 0.2; done; exit 7`] },
    monitor: {
      ...inAp,
      command: "sleep 3600",
      healthcheck: { test: ping, interval: "200ms", retries: 1, start_period: "1m" },
    },
  };
  writeFileSync(join(cwd, "neighbours.yaml"), JSON.stringify({ services }));
  const files = ["-compose", join(SHOP, "compose.yaml"), "-compose", "neighbours.yaml"];
  const probes = ["-probe", SHOP_URL, "-probe", "service:app/", "-probe", "tcp://db"];
  const steps = ["-fault", "cut eu -at 0s", "-fault", "freeze queue -at 0s -for 5s", "-duration", "7s"];

  const ended = await steppeIn(cwd, ["chaos", "run", ...files, ...probes, ...steps, "-json", "-report", "out"]);

  expect(ended.code, ended.stderr).toBe(0);
  const { faults, containers = [], expectations }: ChaosResult = JSON.parse(ended.stdout);
  expect(faults[0]).toMatchObject({ text: "cut eu", alsoHit: ["the control plane of eu"] });
  expect(statesOf(containers)).toEqual({
    "app-1": "up",
    "db-1": "up",
    "monitor-1": expect.stringMatching(/unhealthy up/),
    "queue-1": "up paused up",
    "worker-1": expect.stringMatching(/down up/),
  });
  const { samples = [], restartsAtMs = [] } = containers.at(-1) ?? {};
  expect(restartsAtMs).toHaveLength(samples.filter(({ exitCode }) => exitCode === 7).length);
  expect(ended.stderr).toContain("worker-1 was restarted by its restart policy");
  expect(ended.stderr).toContain(`restarted them: worker-1 (${restartsAtMs.length} time`);
  expect(ended.stderr.match(/(?<=No fault acted directly on the probe )\S+/g)).toEqual(["tcp://db:"]);
  expect(ended.stderr).not.toContain("own state");
  expect(expectations.filter(({ isIncidental }) => isIncidental)).toHaveLength(2);
});
