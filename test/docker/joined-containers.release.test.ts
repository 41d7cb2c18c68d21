// An app that is joined to us, and its only database, which is joined to eu. The tests share one cluster, in order.
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ClusterStatus, request, startClientContainer } from "@steppe/cluster";
import { eventually, until } from "@steppe/runtime/internal";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import type { Json } from "../support/api.ts";
import { steppeIn } from "../support/chaos-command.ts";
import { buildImages, findEngine } from "./engine.ts";
import { docker } from "./sleepers.ts";
import { importSmallImage } from "./small-image.ts";

const IMAGE = "steppe-joined:test";
/** Serves a file that has a line for each start. */
const DATABASE = "mkdir -p /data; echo started >>/data/index.html; exec httpd -f -p 80 -h /data";
const APP = String.raw`mkdir -p /www/cgi-bin; cd /www; cat >cgi-bin/index.cgi <<'END'
#!/bin/sh
if body=$(timeout 1 wget -qO- http://db/); then printf 'Content-Type: text/plain\r\n\r\n%s' "$body"
else printf 'Status: 502 Bad Gateway\r\n\r\n'; fi
END
chmod +x cgi-bin/index.cgi; exec httpd -f -p 80`;

const cwd = mkdtempSync(join(tmpdir(), "steppe-joined-"));
/** While this file exists, the cluster's `docker` command only pretends to kill or pause the database. */
const PRETEND = join(cwd, "pretend");
const urls: Record<string, string> = {};
let network = "";
/** Docker 20 can delete a `--rm` container that it restarts, so there a crash only pauses such a container. */
let restartsTemporary = false;

const daemon = (): { pid: number; url: string } => JSON.parse(readFileSync(join(cwd, "cluster/cluster.json"), "utf8"));
const status = async () => (await request<ClusterStatus>("GET", `${daemon().url}/v1/cluster?leaders=false`)).body;
const stateOf = (name: string) => docker("inspect", "--format={{.State.Status}}", name).trim();
const startsOf = async (name: string) => (await (await fetch(urls[name] ?? "")).text()).trim().split("\n").length;

async function apply(operation: string): Promise<Json> {
  const response = await fetch(`${daemon().url}/v1/operations?observe=false`, { method: "POST", body: operation });
  const { fault, error }: Json = await response.json();
  if (error !== undefined) throw new Error(error);
  return fault;
}

async function run(name: string, region: string, script: string, ...flags: string[]): Promise<void> {
  const joined = [`--network=${network}`, `--label=steppe.cluster=${network}`, `--label=steppe.region=${region}`];
  docker(
    "run",
    "--detach",
    `--name=${name}`,
    ...joined,
    "--publish=127.0.0.1::80",
    ...flags,
    IMAGE,
    "sh",
    "-c",
    script,
  );
  urls[name] = `http://${docker("port", name, "80").trim()}/`;
  await until(`${name} answers`, async () => (await fetch(urls[name] ?? "")).ok);
}

beforeAll(async () => {
  process.env.DOCKER_HOST = findEngine();
  buildImages();
  importSmallImage(IMAGE);
  restartsTemporary = Number.parseInt(docker("version", "--format={{.Server.Version}}"), 10) >= 23;
  const real = execFileSync("sh", ["-c", "command -v docker"], { encoding: "utf8" }).trim();
  // The wrapper also imitates an engine whose networks have IPv6 by default, which older engines have no option for.
  const wrapper = `#!/bin/sh
case "$*" in *--ipv6*) ;; "network create "*) set -- "$@" --ipv6 --subnet=fd00:77::/64; esac
case "$1" in kill|pause)
  for word; do shift; [ "$word" = "$(cat '${PRETEND}' 2>/dev/null)" ] || set -- "$@" "$word"; done
  [ $# -gt 1 ] || exit 0
esac
exec '${real}' "$@"`;
  mkdirSync(join(cwd, "bin"));
  writeFileSync(join(cwd, "bin/docker"), wrapper, { mode: 0o755 });
  process.env.PATH = `${join(cwd, "bin")}:${process.env.PATH}`;

  const small = ["-docker", "-regions", "us,eu", "-nats-nodes", "0", "-http-port", "0"];
  expect(await steppeIn(cwd, ["cluster", "up", ...small])).toMatchObject({ code: 0 });
  network = (await status()).networkName ?? "";
  await run("db", "eu", DATABASE, "--restart=always");
  await run("app", "us", APP);
});

afterAll(async () => {
  await steppeIn(cwd, ["cluster", "down"]);
  for (const name of Object.keys(urls)) docker("rm", "--force", name);
  removeTreeSync(cwd);
});

test.each(["crash", "freeze"])("a chaos run fails under `%s eu`", async (kind) => {
  const fault = ["-fault", `${kind} eu`, "-duration", "4s", "-max-outage", "1s", "-report", "out"];
  const { code, stdout, stderr } = await steppeIn(cwd, ["chaos", "run", "-probe", urls.app ?? "", ...fault]);

  expect(code, `${stderr}${stdout}`).toBe(3);
  await eventually(async () => expect((await fetch(urls.app ?? "")).status).toBe(200));
});

test("containers come back with their data and ports when the last fault on their machine ends", async () => {
  await run("temporary", "eu", DATABASE, "--rm", "--label=steppe.process=eu/client-1");
  const client = startClientContainer({ network, from: "eu", image: IMAGE, dir: undefined });
  onTestFinished(() => client.remove());
  const [instrument, starts] = [await client.started, await startsOf("db")];
  const states = () => ["app", instrument, "db", "temporary"].map(stateOf);

  expect(await apply("freeze eu")).toMatchObject({ containers: ["db", "temporary"] });
  expect(states()).toEqual(["running", "running", "paused", "paused"]);
  await apply("resume eu/client-1");
  expect(states()).toEqual(["running", "running", "paused", "running"]);
  expect((await status()).faults).toMatchObject([{ containers: ["db"] }]);

  const [ofNode, ofRegion] = [await apply("crash eu/client-1"), await apply("crash eu")];
  expect([ofNode.containers, ofRegion.containers]).toEqual([["temporary"], ["db", "temporary"]]);
  expect(states()).toEqual(["running", "running", "exited", "paused"]);
  await apply(`undo ${ofRegion.id}`);
  expect(states()).toEqual(["running", "running", "running", "paused"]);
  const { stdout } = await steppeIn(cwd, ["cluster", "restart", "eu/client-1"]);

  expect(stdout).toContain("The joined container temporary is running again.");
  expect((await status()).warnings.join().includes("temporary was paused, not killed")).toBe(!restartsTemporary);
  const expected = [starts + 1, restartsTemporary ? 2 : 1];
  await eventually(async () => expect(await Promise.all(["db", "temporary"].map(startsOf))).toEqual(expected));
});

test("a fault that leaves a container running is rejected", async () => {
  writeFileSync(PRETEND, docker("inspect", "--format={{.Id}}", "db"));
  onTestFinished(async () => {
    rmSync(PRETEND);
    await apply("resume eu");
  });

  await expect(apply("freeze eu")).rejects.toThrow("freeze eu did not take effect: still running: db");
});

test("a partition lists the containers that it isolates, and detects a second network that bypasses it", async () => {
  // Internal, so that the containers keep their gateway and with it their published ports.
  docker("network", "create", "--internal", "--ipv6=false", "back-door");
  docker("network", "connect", "back-door", "app");
  onTestFinished(() => {
    for (const name of ["app", "db"]) docker("network", "disconnect", "back-door", name);
    docker("network", "rm", "back-door");
  });
  const { warnings } = await status();
  expect(await apply("partition us")).toMatchObject({ containers: ["app"] });
  expect((await fetch(urls.app ?? "")).status).toBe(502);
  expect((await status()).warnings).toEqual(warnings);

  docker("network", "connect", "back-door", "db");
  const leak = "app still reaches db over another network that they share";
  await eventually(async () => expect((await status()).warnings.join()).toContain(leak));
  await apply("heal");

  await expect(apply("partition eu")).rejects.toThrow(leak);
  await expect(apply("degrade us eu -latency 50ms")).rejects.toThrow(leak);
  expect((await status()).faults).toEqual([]);
});

test("a new daemon takes over crashed containers and their ports, and `down` brings containers back", async () => {
  const expected = [(await startsOf("db")) + 1, restartsTemporary ? 3 : 1];
  const { id } = await apply("crash eu");
  const { pid } = daemon();
  process.kill(pid, "SIGKILL");
  await eventually(async () => expect(daemon().pid !== pid && (await status()).faults).toHaveLength(1));
  expect(stateOf("db")).toBe("exited");
  await apply(`undo ${id}`);
  await eventually(async () => expect(await Promise.all(["db", "temporary"].map(startsOf))).toEqual(expected));

  await apply("freeze us");
  await apply("crash eu");
  expect(await steppeIn(cwd, ["cluster", "down"])).toMatchObject({ code: 0 });
  expect(["app", "db", "temporary"].map(stateOf)).toEqual(["running", "running", "running"]);
});
