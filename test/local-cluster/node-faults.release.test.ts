// What the users of a web service see when its node fails.

import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { Worker } from "node:worker_threads";
import { Cluster } from "@steppe/cluster/testing";
import { until } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { call } from "../support/api.ts";
import { patientServers } from "../support/patient-servers.ts";
import { expectAll, HTTPD, type Instance, serve, serving, visit } from "../support/web-service.ts";

const NODE = "us/client-1";
const SMALL = { regions: ["us"], servers: 1, natsNodes: 0 } as const;
const DAEMON = HTTPD.replace(" -f", "");
const SCRIPTS = {
  plain: `exec ${HTTPD}`,
  forked: `env -i ${HTTPD} 9>&- & wait`,
  "own-session": `env -i setsid ${HTTPD} 9>&- & wait`,
  "daemon-without-environment": `env -i ${DAEMON}; sleep 1000`,
  "daemon-without-files": `${DAEMON} 9>&-; sleep 1000`,
};

describe("servers that fork and daemonize", () => {
  let cluster: Cluster;
  let instances: Instance[];
  const tasks = async () => (await cluster.region("us").clients[0]?.tasks()) ?? [];
  const states = async () => (await tasks()).map(({ state }) => state);

  beforeAll(async () => {
    cluster = await Cluster.start({ ...SMALL, config: patientServers });
    const { http } = cluster.region("us");
    instances = await Promise.all(Object.entries(SCRIPTS).map(([id, script]) => serve(http, id, { script })));
  });
  afterAll(() => cluster.close());

  test.each(["kill", "stop", "pause"])("keep serving after %s of their node agent", async (verb) => {
    const before = await tasks();
    await cluster.apply(`${verb} ${NODE}`);
    await expectAll(instances, "answers");
    await cluster.apply(`${verb === "pause" ? "resume" : "restart"} ${NODE}`);
    expect(await tasks()).toEqual(before);
  });

  test("make a freeze fail if its signals do not reach them", async () => {
    // The agent is a child of this process, and gets its signal another way.
    vi.spyOn(process, "kill").mockReturnValue(true);
    // The tasks' worker thread has its own `process`, so its calls are rewritten to find tasks without stopping them.
    const { postMessage } = Worker.prototype;
    vi.spyOn(Worker.prototype, "postMessage").mockImplementation(function (this: Worker, call) {
      const stops = ["freezeProcesses", "finishFreeze"].includes(call.name);
      postMessage.call(this, stops ? { ...call, name: "findTargets", args: call.args.slice(0, 1) } : call);
    });
    const frozen = cluster.freeze(NODE).finally(() => vi.restoreAllMocks());

    await expect(frozen).rejects.toThrow(
      /^freeze us\/client-1 did not take effect: still running: .*the task \S+ \(PID/,
    );
    expect(await states()).toEqual(instances.map(() => "running"));
    await cluster.resume(NODE);
  });

  test("hang in a freeze, and answer after resume", async () => {
    await cluster.freeze(NODE);
    await expectAll(instances, "hangs");
    expect(await states()).toEqual(instances.map(() => "frozen"));
    await cluster.resume(NODE);
    await expectAll(instances, "answers");
    expect(await states()).toEqual(instances.map(() => "running"));
  });

  test("refuse connections after a node with a dead agent crashes, and return in the same allocations", async () => {
    await cluster.kill(NODE);
    await cluster.crash(NODE);
    await expectAll(instances, "ECONNREFUSED");
    expect(await tasks()).toEqual([]);
    await cluster.restart(NODE);
    const { http } = cluster.region("us");
    expect(await Promise.all(Object.keys(SCRIPTS).map((id) => serving(http, id)))).toEqual(instances);
  });

  test("end with the cluster, even when frozen", async () => {
    await cluster.freeze(NODE);
    await cluster.close();
    await expectAll(instances, "ECONNREFUSED");
  });
});

test.for([
  ["iptables", "/nonexistent"],
  ["CNI", "/usr/lib/cni"],
])("a crashed exec task leaves no namespace, rule, control group or mount (bridge by %s)", async ([, cni_path]) => {
  const onLoopback = { client: { network_interface: "lo", cni_path } };
  await using cluster = await Cluster.start({
    ...SMALL,
    config: ({ role }) => (role === "client" ? onLoopback : {}),
  });
  const { http } = cluster.region("us");
  const web = await serve(http, "web", { driver: "exec", mode: "bridge" });
  const traces = () => {
    const parents = ["/run/netns", "/sys/fs/cgroup/steppe", "/sys/fs/cgroup/memory/steppe"].filter(existsSync);
    const tables =
      readFileSync("/proc/self/mounts", "utf8") + execFileSync("/usr/sbin/iptables", ["-w", "-t", "nat", "-S"]);
    const all = [...parents.flatMap((it) => readdirSync(it)), ...tables.split("\n")];
    return all.filter((line) => line.includes(web.allocation));
  };
  expect(traces().join()).toMatch(/steppe-.*\.task.*secrets.*DNAT/);

  await cluster.freeze(NODE);
  await expectAll([web], "hangs");
  await cluster.crash(NODE);
  await expectAll([web], "ECONNREFUSED");
  expect(traces()).toEqual([]);

  await cluster.restart(NODE);
  await serving(http, "web");
  await cluster.close();
  expect(traces()).toEqual([]);
});

test("exactly one instance runs after a long freeze, a wiped node, and wiped servers", async () => {
  await using cluster = await Cluster.start({ regions: ["us"], servers: 1, natsNodes: 0 });
  const { http } = cluster.region("us");
  const ends = (instance: Instance) => until("it ends", async () => (await visit(instance)) === "ECONNREFUSED");
  // Raise the log index, so that the index that the node has seen stays ahead of the wiped server's new log.
  for (let n = 0; n < 300; n++) await call("PUT", `${http}/v1/var/filler`, { Items: { n: String(n) } });
  const first = await serve(http, "web");

  await cluster.freeze(NODE);
  await until("it is lost", async () => (await call("GET", `${http}/v1/service/web`)).body.length === 0);
  await cluster.resume(NODE);
  await ends(first);
  const second = await serving(http, "web");

  for (const verb of ["crash", "wipe", "restart"]) await cluster.apply(`${verb} ${NODE}`);
  const third = await serving(http, "web");
  expect(third.allocation).not.toBe(second.allocation);

  for (const verb of ["crash", "wipe", "restart"]) await cluster.apply(`${verb} us/server-1`);
  await serve(http, "other");
  await expectAll([third], "answers");
});
