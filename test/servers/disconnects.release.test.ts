// A client that disconnects from a stream causes no warning on any agent that carried the stream.
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { WebSocket } from "ws";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

test("no warning is logged when clients disconnect from streams, a blocking query or exec (1 server, 1 node)", async () => {
  await using cluster = await Cluster.start({ regions: ["us"], servers: 1, natsNodes: 0, clients: 1 });
  const [server, node] = [cluster.process("us/server-1"), cluster.process("us/client-1")];
  const config = { command: "/bin/sh", args: ["-c", "while echo line; do sleep 0.1; done"] };
  await call("PUT", `${server.http}/v1/jobs`, { Job: mockTaskJob("web", { driver: "raw_exec", config }) });
  const { ID, NodeID } = await eventually("the task runs", async () => {
    const [allocation] = (await call<Json[]>("GET", `${server.http}/v1/job/web/allocations`)).body;
    expect(allocation.ClientStatus).toBe("running");
    return allocation;
  });
  const warnings = async () => {
    const logs = await Promise.all([server, node].map(({ logFile }) => readFile(logFile, "utf8")));
    return logs.map((log) => log.split("\n").filter((line) => /"level":("warn"|"error"|40|50)/.test(line)));
  };
  const before = await warnings();

  for (const { http } of [server, node]) {
    const waiting = new AbortController();
    const query = fetch(`${http}/v1/jobs?index=1000000`, waiting).catch(() => undefined);
    for (const path of [
      "event/stream",
      "event/stream?region=*",
      `client/fs/logs/${ID}?task=task&type=stdout&follow=true`,
      `client/fs/stream/${ID}?path=alloc/logs/task.stdout.0`,
      "agent/monitor",
      `agent/monitor?node_id=${NodeID}`,
      "agent/monitor?server_id=leader",
    ]) {
      const leaving = new AbortController();
      expect((await fetch(`${http}/v1/${path}`, leaving)).status, path).toBe(200);
      leaving.abort();
    }
    waiting.abort();
    await query;
    for (const leave of ["close", "terminate"] as const) {
      const command = encodeURIComponent('["yes"]');
      const socket = new WebSocket(`${http}/v1/client/allocation/${ID}/exec?task=task&tty=false&command=${command}`);
      await once(socket, "message");
      socket[leave]();
      await once(socket, "close");
    }
  }

  // Each agent has seen the disconnects by the time that it has stopped a job.
  await call("DELETE", `${node.http}/v1/job/web`);
  await eventually("the task has ended", async () => {
    expect((await call("GET", `${node.http}/v1/allocation/${ID}`)).body.ClientStatus).toBe("complete");
  });
  expect(await warnings()).toEqual(before);
});
