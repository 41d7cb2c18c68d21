// One member of the store, as store.nomad.hcl runs it. It serves clients over HTTP, and talks to its peers over UDP on
// the same port: Raft tolerates lost messages, and TCP's backoff would prolong every partition.
import { createSocket } from "node:dgram";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { Disk } from "./disk.ts";
import { type Message, Raft, TICK_MS } from "./raft.ts";
import { type Request, Service } from "./service.ts";
import { State } from "./state.ts";
import { is, variantNamed } from "./variants.ts";

const { STORE_VARIANT, NOMAD_REGION = "", NOMAD_TASK_DIR, NOMAD_IP_store: host, NOMAD_PORT_store: port } = process.env;
variantNamed(STORE_VARIANT);

const disk = new Disk(`${NOMAD_TASK_DIR}/journal`);
if (is("slow-to-restart") && disk.isRestart) await sleep(20_000);

/** A member keeps its address, also while the registry does not list it. */
const addresses = new Map<string, { readonly address: string; readonly port: number }>();
const socket = createSocket("udp4");
const raft = new Raft(NOMAD_REGION, disk, new State(), transmit);
const service = new Service(raft);

function transmit(to: string, message: Message): void {
  if (!addresses.has(to)) {
    const listed = readFileSync(`${NOMAD_TASK_DIR}/members`, "utf8").matchAll(/(\S+) (\S+) (\d+)\n/g);
    for (const [, name = "", address = "", port] of listed) addresses.set(name, { address, port: Number(port) });
  }
  const peer = addresses.get(to);
  // An error is one more lost message.
  if (peer !== undefined) socket.send(JSON.stringify(message), peer.port, peer.address, () => {});
}

socket.on("message", (packet, sender) => {
  const message: Message = JSON.parse(packet.toString());
  addresses.set(message.from, sender);
  raft.receive(message);
  service.wake();
});
socket.bind(Number(port), host);

setInterval(() => {
  raft.tick();
  service.wake();
}, TICK_MS);

createServer(async (request, response) => {
  const body = await json(request).catch(() => void response.destroy());
  const reply = body && (await service.handle(body as Request));
  if (reply) response.end(JSON.stringify(reply));
}).listen(Number(port), host);
