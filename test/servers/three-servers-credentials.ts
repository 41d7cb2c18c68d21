// Certificates for servers that run their own NATS, and an intruder: a real nats-server with a route to one of them.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePort, startNats } from "@steppe/log/internal";
import type { Authority } from "@steppe/runtime/certificates";
import type { Machine } from "../support/machines.ts";
import { expectVariables, logged, put, startAll } from "./replicated.ts";

export const DEBUG = 'log_level = "debug"';

/** Two of three are a majority, but the region's first log needs all. */
export async function expectOneRegion(three: readonly [Machine, Machine, Machine]): Promise<void> {
  await startAll(three);
  await put(three[0], "shared");
  await expectVariables(three[2], ["shared"]);
}

export async function expectRefused(folder: string, target: Machine, refusal: string, tls?: object): Promise<void> {
  const file = join(folder, "intruder.conf");
  const cluster = { name: "global", listen: `127.0.0.1:${await freePort()}`, routes: [`nats://${target.gossip}`], tls };
  writeFileSync(file, JSON.stringify({ cluster }));
  await using _intruder = await startNats({ args: ["-c", file] });
  await logged(target, refusal);
}

/** Issues a certificate with Nomad's names, and returns the paths of its files. */
export async function issue(folder: string, authority: Authority, name: string) {
  const request = { commonName: name, dnsNames: [name, "localhost"], ipAddresses: [], days: 1 };
  const { cert, key } = await authority.sign(request);
  const write = (kind: string, text: string) => {
    writeFileSync(join(folder, `${name}-${kind}.pem`), text);
    return join(folder, `${name}-${kind}.pem`);
  };
  return { ca_file: write("ca", authority.cert), cert_file: write("cert", cert), key_file: write("key", key) };
}

export async function tlsBlock(folder: string, authority: Authority): Promise<string> {
  const files = Object.entries(await issue(folder, authority, "server.global.nomad"));
  return `tls {\n rpc = true\n ${files.map(([name, path]) => `${name} = "${path}"`).join("\n")}\n}`;
}
