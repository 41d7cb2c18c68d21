// An agent is closed unless it is secured: only ACLs with TLS, or `insecure`, let other machines reach it.
import { isLoopback } from "@steppe/model";
import { LOOPBACK, parseEndpoint } from "./addresses.ts";
import type { Checks } from "./checks.ts";
import type { AgentConfig } from "./config.ts";
import type { FileOptions } from "./options.ts";

const BOTH_WAYS =
  "Secure the agent with acl.enabled and tls.rpc, or set insecure = true (-insecure) to give anyone who reaches it full control";

/** ACLs alone are not enough: without TLS, anyone can join as a server or a node. */
function mayBeReached({ insecure, acl, tls }: FileOptions): boolean {
  return insecure === true || (acl?.enabled === true && tls?.rpc === true);
}

export function defaultBindAddress(options: FileOptions, dev: boolean): string {
  return mayBeReached(options) && !dev ? "0.0.0.0" : LOOPBACK;
}

type Address = readonly [option: string, host: string];

export function checkExposure(config: AgentConfig, options: FileOptions, checks: Checks): void {
  if (mayBeReached(options)) return;
  for (const [name, host] of listeners(config)) {
    if (isLoopback(host)) continue;
    const option = options.addresses?.[name] === undefined ? "bind_addr" : `addresses.${name}`;
    checks.refuse(option, `${host} is not a loopback address. ${BOTH_WAYS}`);
  }
  // Such a server would start on loopback, and its region would silently fall apart.
  if (!config.server.enabled || config.dev || (options.bind_addr ?? options.addresses?.rpc) !== undefined) return;
  for (const [option, host] of otherMachines(config)) {
    if (isLoopback(host)) continue;
    const alone = `If no other machine calls it, set bind_addr = "${LOOPBACK}"`;
    checks.refuse(option, `names ${host}, but this server listens only on loopback. ${BOTH_WAYS}. ${alone}`);
  }
}

function listeners(config: AgentConfig): (readonly ["http" | "rpc" | "serf", string])[] {
  const { server, client, worker, addresses, moreHttpAddresses, managedNats } = config;
  const servesHttp = server.enabled || client.enabled || worker.httpPort !== undefined;
  return [
    ...(servesHttp ? [addresses.http, ...moreHttpAddresses] : []).map((host) => ["http", host] as const),
    ...(server.enabled ? [["rpc", addresses.rpc] as const] : []),
    ...(managedNats ? [["serf", managedNats.listen.host] as const] : []),
  ];
}

/** The addresses that show that a server expects calls from other machines. */
function otherMachines({ advertise, server, nats }: AgentConfig): Address[] {
  const hostOf = (address: string) => parseEndpoint(address.replace(/^(\w+:\/\/)?(.*@)?|\/$/g, ""), 0)?.host ?? "";
  return [
    ["advertise.http", advertise.http.host],
    ["advertise.rpc", advertise.rpc.host],
    ...server.join.map((address): Address => ["server.join", hostOf(address)]),
    ...(nats?.servers ?? []).map((address): Address => ["nats.servers", hostOf(address)]),
  ];
}
