// Streams under strain, against Steppe and Nomad: silence, cut connections, rotation, many logs, and agents that die.
import { execFile } from "node:child_process";
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { Client, type JobInput, jobLogs } from "@steppe/api-client";
import { steppeCommand } from "@steppe/cluster/internal";
import { freePort } from "@steppe/log/internal";
import { eventually, until } from "@steppe/runtime/internal";
import { describe, expect, test } from "vitest";
import { nodeAgentBlocks, nomadFrom, removeFolder, steppeFrom } from "../nomad-parity/systems.ts";
import type { Process } from "../support/process.ts";
import { startSteppe } from "../support/steppe.ts";
import { all, counting, expectCounted, numbers, run, tailOf } from "./log-cases.ts";
import { lossyProxy } from "./lossy-proxy.ts";
import { IDLE_TIMEOUT_MS, startNginx } from "./nginx.ts";
import { parameterizedJob, shellJob } from "./shell-job.ts";

/** The job with other fields in its group and task. */
function changed(job: JobInput, ofGroup: object, ofTask: object = {}): JobInput {
  const [group] = job.TaskGroups ?? [];
  return { ...job, TaskGroups: [{ ...group, ...ofGroup, Tasks: [{ ...group?.Tasks?.[0], ...ofTask }] }] } as JobInput;
}

/** A server and, apart from it, a node agent, with the default limit on connections. */
async function startPair(system: "Steppe" | "Nomad") {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "steppe-logs-")));
  const agents: Process[] = [];
  const portsOf = async () => ({ http: await freePort(), rpc: await freePort(), serf: await freePort() });
  const ports = { server: await portsOf(), node: await portsOf() };
  const roles = {
    server: 'server {\nenabled = true\nbootstrap_expect = 1\nheartbeat_grace = "1h"\n}',
    node: nodeAgentBlocks(ports.server.rpc),
  };
  async function start(name: "server" | "node"): Promise<Process> {
    const { http, rpc, serf } = ports[name];
    const file = join(folder, `${name}.hcl`);
    const place = `name = "${name}"\ndata_dir = "${folder}/${name}"\nbind_addr = "127.0.0.1"`;
    const advertise = 'advertise {\nhttp = "127.0.0.1"\nrpc = "127.0.0.1"\nserf = "127.0.0.1"\n}';
    writeFileSync(
      file,
      `${place}\n${advertise}\nports {\nhttp = ${http}\nrpc = ${rpc}\nserf = ${serf}\n}\n${roles[name]}\n`,
    );
    const agent = system === "Nomad" ? nomadFrom(file) : await steppeFrom(file);
    agents.push(agent);
    await agent.line(({ msg }) => msg.includes("agent started"));
    return agent;
  }
  const [server, node] = [await start("server"), await start("node")];
  const env = { NOMAD_ADDR: `http://127.0.0.1:${ports.server.http}` };
  const client = new Client({ env });
  await until("the node is ready", async () => (await client.nodes.list()).some((it) => it.Drivers?.raw_exec?.Healthy));
  const close = () => Promise.all(agents.map((it) => it.kill())).then(() => removeFolder(folder));
  const target = { protocol: "http:", host: "127.0.0.1", port: ports.server.http };
  return { folder, env, client, target, server, node, start, [Symbol.asyncDispose]: close };
}

describe.concurrent.each(["Steppe", "Nomad"] as const)("against %s", (system) => {
  test("behind nginx, every stream outlasts a silence longer than the idle timeout", async () => {
    await using pair = await startPair(system);
    await using nginx = await startNginx(pair.env);
    const env = { NOMAD_ADDR: nginx.address };
    const client = new Client({ env });
    const script = "trap 'echo two; end=1' USR1; echo one; while [ -z $end ]; do sleep 0.2; done";
    const id = await run(client, shellJob("quiet", script, { Type: "batch" }), "running");
    const lines = [`alloc logs -f ${id}`, `alloc fs -f ${id} alloc/logs/task.stdout.0`, "job logs -f quiet"];
    const commands = await Promise.all(lines.map((it) => startSteppe(it.split(" "), env)));
    const monitor = await startSteppe(["monitor", "-log-level", "error"], env);
    try {
      const log = all(client.logs(id, "task", { follow: true }));
      const events = client.events({ topics: ["Job:late"] });
      const watch = client.jobs.get.watch("late");
      const late = Promise.all([events.next(), watch.next()]);
      for (const it of commands) await it.line(({ msg }) => msg.endsWith("one"));
      expect(await Promise.race([monitor.ended, sleep(IDLE_TIMEOUT_MS + 3_000, "open")])).toBe("open");
      await client.allocations.signal(id, { Signal: "SIGUSR1" });
      await client.jobs.register({ Job: parameterizedJob("late") });
      for (const it of commands) await it.line(({ msg }) => msg.endsWith("two"));
      expect(await log).toEqual(["one", "two"]);
      expect(await late).toMatchObject([{ value: { Key: "late" } }, { value: { ID: "late" } }]);
      await Promise.all([events.return(), watch.return()]);
    } finally {
      await Promise.all([...commands, monitor].map((it) => it.kill()));
    }
  });

  test("the CLI passes bytes that are not UTF-8, and ends quietly when its reader leaves", async () => {
    await using pair = await startPair(system);
    const id = await run(pair.client, shellJob("bytes", String.raw`printf 'a\377\n'; seq 99999`, { Type: "batch" }));
    const steppe = await steppeCommand();
    for (const line of [`alloc logs ${id}`, `alloc fs ${id} alloc/logs/task.stdout.0`, "job logs -f -n 100000 bytes"]) {
      const options = { env: { ...process.env, ...pair.env }, encoding: "latin1" } as const;
      const printed = await promisify(execFile)("sh", ["-c", `"$@" ${line} | head -n 1`, "sh", ...steppe], options);
      expect(printed).toEqual({ stdout: expect.stringMatching(/^(\w+\/task \| )?a\xff\n$/), stderr: "" });
    }
  });

  test("through cuts and rotation, a log loses and repeats nothing, or says so", async () => {
    await using pair = await startPair(system);
    const { client, target } = pair;

    // A busy log is joined at its tail, and cut again and again while its files rotate and the oldest are deleted.
    const rotating = { LogConfig: { MaxFiles: 4, MaxFileSizeMB: 1 } };
    const script = "for n in $(seq 0 299); do seq -f %099g $((n*200+1)) $((n*200+200)); sleep 0.04; done";
    const busy = await run(client, changed(shellJob("busy", script, { Type: "batch" }), {}, rotating), "running");
    using proxy = await lossyProxy(target);
    const cut = new Client({ address: proxy.address, env: {} });
    const seen: number[] = [];
    for await (const line of cut.logs(busy, "task", { follow: true, tail: 3 })) {
      if (seen.push(Number(line)) % 4_000 === 0) proxy.cut();
    }
    expect(seen.length).toBeGreaterThan(20_000);
    expect(seen.findIndex((it, n) => it !== 60_000 - seen.length + 1 + n)).toBe(-1);

    // A reader that is away while rotation deletes its place is told.
    const flood = "trap 'seq -f %099g 80000; exit' USR1; echo first; while :; do sleep 0.1; done";
    const id = await run(client, changed(shellJob("flood", flood, { Type: "batch" }), {}, rotating), "running");
    const away = cut.logs(id, "task", { follow: true });
    expect((await away.next()).value).toBe("first");
    proxy.cut();
    await client.allocations.signal(id, { Signal: "SIGUSR1" });
    await until("the rotation", async () => (await all(client.logs(id, "task"))).at(-1)?.endsWith("80000"));
    await until("the deletion", async () => (await client.logs(id, "task").next()).value !== "first");
    await expect(all(away)).rejects.toMatchObject({ code: "not-found", message: expect.stringContaining("rotation") });
  });

  test("a job can have more logs than an agent allows connections, and tasks that restart", async () => {
    await using pair = await startPair(system);
    const { client } = pair;
    await using tail = tailOf(client, "many");
    await client.jobs.register({
      Job: changed(shellJob("many", counting(5), {}, 10), { Count: 55 }, { Resources: { CPU: 1, MemoryMB: 10 } }),
    });
    await until("all have begun", () => tail.byAllocation().filter((it) => it.length > 1).length === 55);
    await client.jobs.deregister("many");
    await expectCounted(tail, 55);
    expect(tail.errors()).toEqual([]);
    const again = { RestartPolicy: { Attempts: 2, Delay: 1e8, Interval: 600e9, Mode: "fail" } };
    await using restarts = tailOf(client, "again");
    await run(client, changed(shellJob("again", "echo x >> n; wc -l < n; exit 1", { Type: "batch" }), again), "failed");
    await eventually(() => expect(restarts.byAllocation()).toEqual([numbers(3)]));
  });

  test("a stream goes on after a restart, and rejects when its node has died or its cluster is replaced", async () => {
    await using pair = await startPair(system);
    const { client } = pair;
    const id = await run(client, shellJob("counting", counting(0.1)), "running");

    // Nomad answers this route at once.
    let requests = 0;
    const transport: typeof client.connection.transport = (it) => {
      requests++;
      return client.connection.transport(it);
    };
    const signal = AbortSignal.timeout(2_000);
    await expect(all(client.with({ transport }).jobs.actions.watch("counting", { signal }))).rejects.toThrow();
    expect(requests).toBeLessThan(6);

    await using tail = tailOf(client, "counting");
    const log = client.logs(id, "task", { follow: true });
    await log.next();
    await until("a line", () => tail.lines.length > 0);
    const ending = all(log).catch((error) => error);
    await pair.node.kill();
    expect(await until("the error", () => tail.errors()[0])).toMatchObject({ allocation: id, task: "task" });
    expect(await ending).toMatchObject({ name: "ApiError" });
    expect(await all(jobLogs(client, "counting", { type: "stdout" }))).toMatchObject([{ type: "error" }]);
    const before = tail.byAllocation()[0]?.length ?? 0;
    const node = await pair.start("node");
    await until("more lines", () => (tail.byAllocation()[0]?.length ?? 0) > before);
    await client.jobs.deregister("counting");
    await expectCounted(tail, 1);

    await node.kill();
    for (const n of numbers(40)) await client.jobs.register({ Job: parameterizedJob(`old-${n}`) });
    const events = client.events({ topics: ["Job:old-40", "Job:new"] });
    const watch = client.jobs.list.watch();
    await Promise.all([events.next(), watch.next()]);
    const after = Promise.all([events.next().catch((error) => error), watch.next()]);
    await pair.server.kill();
    rmSync(join(pair.folder, "server"), { recursive: true });
    await pair.start("server");
    await client.jobs.register({ Job: parameterizedJob("new") });
    const [error, jobs] = await after;
    expect(error).toMatchObject({ message: expect.stringContaining("has been replaced") });
    expect(jobs.value?.length).toBeLessThan(2);
    await watch.return();
  });
});
