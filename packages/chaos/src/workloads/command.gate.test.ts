import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { FakeCluster, serve } from "../run/testing/fake-cluster.ts";
import { Programs } from "../target/programs.ts";
import { Services } from "../target/services.ts";
import { type AttemptResult, attemptWithin } from "./attempt.ts";
import { runCommand } from "./command.ts";

function attempt(command: string, timeoutMs = 3_600_000, stop = new AbortController()): Promise<AttemptResult> {
  const cluster = new FakeCluster();
  const context = { programs: new Programs(cluster), services: new Services(cluster, [], stop.signal) };
  return attemptWithin(timeoutMs, stop.signal, (signal) => runCommand(context, command, { dir: "/" }, signal));
}

test("a command passes by its exit code, and is not waited for past its end or its timeout", async () => {
  expect(await attempt("sleep 600 & true")).toEqual({ ok: true });
  expect(await attempt("echo no stock >&2; exit 7")).toEqual({ ok: false, detail: "exit code 7: no stock" });
  expect(await attempt("sleep 600", 10)).toEqual({ ok: false, detail: "timed out after 10ms" });
});

test("a command's child processes are killed when its attempt ends", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const stop = new AbortController();
  const script = `net.connect(${(server.address() as AddressInfo).port}, "127.0.0.1")`;
  const outcome = attempt(`"${process.execPath}" -e '${script}' & wait`, undefined, stop);
  const [socket] = await once(server, "connection");
  stop.abort();
  await once(socket.resume(), "close");
  expect(await outcome).toMatchObject({ ok: false });
});

test("a command reaches a task in containers through STEPPE_PROXY, which is empty where it needs none", async () => {
  const port = await serve((_, response) => response.end());
  const cluster = new FakeCluster();
  const { connect } = cluster;
  cluster.connectToTask = (host) =>
    host === "shop.invalid" ? connect("127.0.0.1", port) : Promise.reject(new Error("no route"));
  const errorOf = async (host: string) => {
    const command = `curl -fsS --noproxy "" -p -x "$STEPPE_PROXY" http://${host}/`;
    return (await cluster.run({ probes: [command], readyTimeoutMs: 1 })).error;
  };

  expect(await errorOf(`127.0.0.1:${port}`)).toBeUndefined();
  cluster.containers = {};
  expect(await errorOf("shop.invalid")).toBeUndefined();
  expect(await errorOf("other.invalid")).toContain("502");
});
