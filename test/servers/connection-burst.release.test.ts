import { once } from "node:events";
import { connect } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { startAgent } from "../support/steppe.ts";

/** Above Node's default backlog of 511, and below the usual limit of 1,024 open files. */
const CLIENTS = 800;

test("clients that connect at once to a busy agent wait in the kernel's queue, and all are answered", async () => {
  const agent = await startAgent("-dev");
  onTestFinished(() => agent.process.stop());
  const { host, hostname, port } = new URL(agent.http);

  agent.process.signal("SIGSTOP");
  const sockets = Array.from({ length: CLIENTS }, () => connect(Number(port), hostname));
  onTestFinished(() => sockets.forEach((it) => void it.destroy()));
  await Promise.all(sockets.map((it) => once(it, "connect")));
  agent.process.signal("SIGCONT");

  const statuses = sockets.map(async (socket) => {
    socket.write(`GET /v1/regions HTTP/1.1\r\nHost: ${host}\r\n\r\n`);
    return String(await once(socket, "data")).split("\r\n", 1)[0];
  });
  expect(new Set(await Promise.all(statuses))).toEqual(new Set(["HTTP/1.1 200 OK"]));
});
