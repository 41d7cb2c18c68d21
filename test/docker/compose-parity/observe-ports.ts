// Where each published port leads from the host.
import { spawn } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect } from "node:net";
import type { Containers } from "./containers.ts";
import type { Facts } from "./facts.ts";

/** Only a port that leads nowhere takes so long. */
const TIMEOUT_MS = 3_000;

/** Answers on each port with its label and that port, until its input ends. Busybox has no UDP server. */
const RESPONDER = `
const [label, ...targets] = process.argv.slice(1);
const listening = targets.map((target) => new Promise((resolve) => {
  const [port, answer] = [parseInt(target), label + " " + target];
  if (target.endsWith("tcp")) return net.createServer((it) => it.on("error", () => {}).end(answer)).listen(port, resolve);
  const socket = dgram.createSocket("udp4", (_, from) => socket.send(answer, from.port, from.address));
  socket.bind(port, resolve);
}));
Promise.all(listening).then(() => console.log("ready"));
process.stdin.on("end", process.exit).resume();`;

export async function observePorts(containers: Containers): Promise<Facts> {
  const facts: Facts = new Map();
  await containers.each(async ({ label, service, inspection: { State, HostConfig, NetworkSettings } }) => {
    const published = Object.entries(NetworkSettings.Ports ?? {}).filter(([, bindings]) => bindings?.length);
    if (published.length === 0) return;
    const program = [process.execPath, "--eval", RESPONDER, label, ...published.map(([target]) => target)];
    const responder = spawn("nsenter", [`--target=${State.Pid}`, "--net", ...program], { stdio: ["pipe", "pipe", 2] });
    const closed = once(responder, "close");
    await Promise.race([once(responder.stdout as NodeJS.ReadableStream, "data"), closed]);
    for (const [target, bindings] of published) {
      const routes = (bindings ?? []).map(async ({ HostIp, HostPort }) => {
        const isFixed = HostConfig.PortBindings?.[target]?.some((it) => it.HostPort === HostPort);
        const answer = await ask(target, HostIp.startsWith("127.") ? HostIp : "127.0.0.1", Number(HostPort));
        return `${HostIp}:${isFixed ? HostPort : "any"} to ${answer}`;
      });
      facts.set(`${label} publishes ${target}`, { value: (await Promise.all(routes)).sort().join(", "), service });
    }
    responder.stdin?.end();
    await closed;
  });
  return facts;
}

async function ask(target: string, host: string, port: number): Promise<string> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const answerOf = (reply: Promise<unknown[]>) => reply.then(([data]) => String(data)).catch(() => "nowhere");
  if (target.endsWith("tcp")) {
    const socket = connect(port, host);
    return await answerOf(once(socket, "data", { signal })).finally(() => socket.destroy());
  }
  const socket = createSocket("udp4");
  socket.send("?", port, host);
  return await answerOf(once(socket, "message", { signal })).finally(() => socket.close());
}
