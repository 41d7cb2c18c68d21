// Requests to a node agent for an allocation's files, output, statistics, signals and restarts, through every server of
// its region and from another region. Catches: a request that only the node's own server can serve, a path that escapes
// the allocation's directory, an agent that hangs after a reader disconnects.
import { randomBytes } from "node:crypto";
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { exec, stdinOf } from "../support/exec.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";

let cluster: Cluster;
/** The addresses of the servers of eu, followed by the server of us. */
let through: string[];
let alloc: string;
let node: string;

const SCRIPT = `
echo first; echo oops >&2
trap 'echo caught' USR1
while true; do sleep 1 & wait $!; done
`;

const running = (list: Json[]) => list.length > 0 && list.every((it) => it.ClientStatus === "running");

beforeAll(async () => {
  const regions = [{ name: "eu" }, { name: "us", natsNodes: 0, clients: 0 }] as const;
  cluster = await Cluster.start({ regions, config: () => NO_READ_REPLICAS });
  const [eu, us] = [cluster.region("eu"), cluster.region("us")];
  through = [...eu.servers, ...us.servers].map(({ http }) => http);
  const [server] = through;
  const config = { command: "/bin/sh", args: ["-c", SCRIPT] };
  await call("PUT", `${server}/v1/jobs`, { Job: mockTaskJob("talker", { driver: "raw_exec", config }) });
  const { body } = await watchUntil<Json[]>(`${server}/v1/job/talker/allocations`, running);
  [{ ID: alloc, NodeID: node }] = body;
  // A task can be reported as running before its log writers have stored any output.
  await eventually("the task's first lines are in its logs", async () => {
    const logs = `${server}/v1/client/fs/logs/${alloc}?task=task&plain=true`;
    expect((await call("GET", `${logs}&type=stdout`)).text).toMatch(/^first\n/);
    expect((await call("GET", `${logs}&type=stderr`)).text).toMatch(/^oops\n/);
  });
  await eventually("the other region is known", async () => {
    expect((await call("GET", `${through.at(-1)}/v1/jobs?region=eu`)).status).toBe(200);
  });
});

afterAll(async () => {
  await cluster.close();
});

const get = (server: string, path: string) =>
  call("GET", `${server}/v1/client/${path}${path.includes("?") ? "&" : "?"}region=eu`);
const put = (server: string, path: string, body?: object) => call("PUT", `${server}/v1/client/${path}?region=eu`, body);

/** Streams an agent's log through `server`, calls `provoke`, and returns the first match of `pattern`. */
async function logLine(
  server: string,
  query: string,
  pattern: RegExp,
  provoke: () => Promise<unknown>,
): Promise<string> {
  const leaving = new AbortController();
  const url = `${server}/v1/agent/monitor?plain=true&log_level=debug&region=eu${query}`;
  const response = await fetch(url, { signal: leaving.signal });
  expect(response.status).toBe(200);
  await provoke();
  let text = "";
  try {
    for await (const piece of response.body ?? []) {
      text += Buffer.from(piece).toString();
      const found = pattern.exec(text);
      if (found !== null) return found[0];
    }
  } finally {
    leaving.abort();
  }
  throw new Error(`the stream ended with: ${text}`);
}

describe("an agent's log, host and members, through every server", () => {
  test("monitor streams new log lines of a node, and of a named server", async () => {
    const { servers, clients } = cluster.region("eu");
    const asked = [{ http: clients[0]?.http, query: `node_id=${node}` }];
    for (const { http } of servers) {
      const { body: self } = await call<Json>("GET", `${http}/v1/agent/self`);
      asked.push({ http, query: `server_id=${self.member.Name}` });
    }
    for (const server of through) {
      for (const { http, query } of asked) {
        const reload = () => call("PUT", `${http}/v1/agent/reload`);
        expect(await logLine(server, `&${query}`, /\[INFO\] +configuration reloaded/, reload)).toBeTruthy();
      }
    }
  });

  test("monitor of a server that is not there: 404", async () => {
    for (const server of through) {
      const { status, body } = await call("GET", `${server}/v1/agent/monitor?region=eu&server_id=nobody`);
      expect([status, body]).toEqual([404, "unknown Nomad server nobody"]);
    }
  });

  test("a node agent without a server returns its server's members and regions", async () => {
    const [client] = cluster.region("eu").clients;
    const { status, body } = await call<Json>("GET", `${client?.http}/v1/agent/members`);
    expect(status).toBe(200);
    expect(body.Members.map((it: Json) => it.Tags.region)).toEqual(expect.arrayContaining(["eu", "us"]));
    expect((await call("GET", `${client?.http}/v1/regions`)).body).toEqual(["eu", "us"]);
  });
});

describe("requests to a node, through every server", () => {
  test("files are listed, described, and read in whole or in part", async () => {
    for (const server of through) {
      const list = (await get(server, `fs/ls/${alloc}?path=/`)).body;
      expect(list.map((it: Json) => it.Name)).toEqual(expect.arrayContaining(["alloc", "task"]));
      const file = "alloc/logs/task.stdout.0";
      const stat = (await get(server, `fs/stat/${alloc}?path=${file}`)).body;
      expect(stat).toMatchObject({ Name: "task.stdout.0", IsDir: false, FileMode: expect.stringMatching(/^-rw/) });
      expect((await get(server, `fs/cat/${alloc}?path=${file}`)).body).toMatch(/^first\n/);
      expect((await get(server, `fs/readat/${alloc}?path=${file}&offset=1&limit=3`)).body).toBe("irs");
    }
  });

  test("task output is read whole, from its end, in frames, and as it is written", async () => {
    for (const [earlier, server] of through.entries()) {
      const logs = `fs/logs/${alloc}?task=task&type=stdout`;
      expect((await get(server, `${logs}&plain=true`)).body).toMatch(/^first\n/);
      expect((await get(server, `fs/logs/${alloc}?task=task&type=stderr&plain=true`)).body).toMatch(/^oops\n/);
      const frame = (await get(server, `${logs}&origin=end&offset=1000`)).body;
      expect(frame).toMatchObject({ File: "alloc/logs/task.stdout.0" });
      expect(Buffer.from(frame.Data, "base64").toString()).toMatch(/first/);
      const leaving = new AbortController();
      const response = await fetch(`${server}/v1/client/${logs}&plain=true&follow=true&region=eu`, {
        signal: leaving.signal,
      });
      const reader = (response.body as ReadableStream<Uint8Array>).getReader();
      expect((await put(server, `allocation/${alloc}/signal`, { Signal: "SIGUSR1", Task: "task" })).status).toBe(200);
      let text = "";
      while (text.split("caught").length - 1 <= earlier) {
        const { value, done } = await reader.read();
        expect({ done, text }).toEqual({ done: false, text });
        text += Buffer.from(value ?? []).toString();
      }
      leaving.abort();
    }
  });

  test("statistics are returned for the node and for the allocation", async () => {
    for (const server of through) {
      const host = (await get(server, `stats?node_id=${node}`)).body;
      expect(host).toMatchObject({ Memory: { Total: expect.any(Number) }, CPU: expect.any(Array) });
      const { body } = await get(server, `allocation/${alloc}/stats`);
      expect(body.Tasks.task.ResourceUsage.MemoryStats.RSS).toBeGreaterThan(0);
    }
  });

  test("a restart starts the task again, and shows in its events", async () => {
    const [server = ""] = through;
    const before = (await call("GET", `${server}/v1/allocation/${alloc}`)).body.TaskStates.task;
    expect((await put(through.at(-1) ?? "", `allocation/${alloc}/restart`, { TaskName: "task" })).status).toBe(200);
    const again = (it: Json) => it.TaskStates.task.State === "running" && it.TaskStates.task.Restarts > before.Restarts;
    const { body } = await watchUntil(`${server}/v1/allocation/${alloc}`, again);
    const types = body.TaskStates.task.Events.map((it: Json) => it.Type);
    expect(types).toEqual(expect.arrayContaining(["Restart Signaled", "Restarting", "Started"]));
    expect(body.TaskStates.task.Failed).toBe(false);
  });

  test("dynamic metadata is set and unset, and the servers see both changes", async () => {
    const [server = ""] = through;
    const set = (Meta: object) => call("POST", `${server}/v1/client/metadata?node_id=${node}`, { Meta });
    expect((await set({ rack: "r1" })).body).toMatchObject({ Dynamic: { rack: "r1" }, Meta: { rack: "r1" } });
    const seen = (value: unknown) => (it: Json) => it.Meta?.rack === value;
    await watchUntil(`${server}/v1/node/${node}`, seen("r1"));
    await set({ rack: null });
    await watchUntil(`${server}/v1/node/${node}`, seen(undefined));
  });

  test("exec forwards input, and returns the output and the exit code", async () => {
    for (const server of through) {
      const run = (command: string[], more = {}) => exec(server, { region: "eu", alloc, command, ...more });
      const echoed = await run(["/bin/cat"], { input: stdinOf(Buffer.from("hello\n")) });
      expect(echoed).toMatchObject({ stdout: Buffer.from("hello\n"), exitCode: 0, closed: 1000 });
      const failed = await run(["/bin/sh", "-c", "echo bad >&2; pwd; exit 3"]);
      expect(failed).toMatchObject({ stderr: "bad\n", exitCode: 3 });
      expect(failed.stdout.toString()).toMatch(/\/task\n$/);
      expect(await run(["/bin/true"], { task: "nope" })).toMatchObject({
        closed: 4500,
        reason: "Could not find task runner for task: nope",
      });
    }
  });

  test("exec from another region echoes more input than its buffers hold, unchanged", async () => {
    const data = randomBytes(5_000_000);
    const given = { region: "eu", alloc, command: ["/bin/cat"], input: stdinOf(data) };
    const { stdout, exitCode } = await exec(cluster.region("us").http, given);
    expect([exitCode, stdout.length, stdout.equals(data)]).toEqual([0, data.length, true]);
  });

  const refused: [string, () => string, number, string | RegExp][] = [
    ["an unknown allocation", () => "fs/ls/00000000-0000-0000-0000-000000000000", 404, /^Unknown allocation /],
    ["an unknown node", () => "stats?node_id=00000000-0000-0000-0000-000000000000", 404, /^Unknown node /],
    ["no node", () => "stats", 400, "No local Node and node_id not provided"],
    ["a path that escapes", () => `fs/cat/${alloc}?path=../../../etc/passwd`, 400, "Path escapes the alloc directory"],
    ["a secret", () => `fs/ls/${alloc}?path=task/secrets`, 400, /^Reading secret file prohibited/],
    ["a missing file", () => `fs/cat/${alloc}?path=nope`, 400, "stat nope: no such file or directory"],
    ["a directory to read", () => `fs/cat/${alloc}?path=alloc`, 400, 'file "alloc" is a directory'],
    ["no file", () => `fs/cat/${alloc}`, 400, "must provide a file name"],
    ["no task", () => `fs/logs/${alloc}?type=stdout`, 400, "must provide task name"],
    ["an unknown task", () => `fs/logs/${alloc}?task=x&type=stdout`, 400, 'unknown task name "x"'],
    ["an unknown type", () => `fs/logs/${alloc}?task=task&type=x`, 400, "must provide log type (stdout/stderr)"],
    ["an unknown origin", () => `fs/logs/${alloc}?task=task&type=stdout&origin=x`, 400, "origin must be start or end"],
  ];
  test.each(refused)("a request with %s gets the same error from every server", async (_case, path, status, text) => {
    for (const server of through) {
      const { body, status: got } = await get(server, path());
      expect({ got, body }).toEqual({
        got: status,
        body: typeof text === "string" ? text : expect.stringMatching(text),
      });
    }
  });

  test("a request to a stopped node agent returns 404", async () => {
    const [client] = cluster.region("eu").clients;
    await client?.stop();
    for (const server of through) {
      await eventually("the stream is seen to end", async () => {
        const { status, body } = await get(server, `fs/ls/${alloc}`);
        expect([status, body]).toEqual([404, "No path to node"]);
      });
    }
  });
});
