import type { ManagedNatsConfig } from "@steppe/managed-nats";
import { formatEndpoint } from "@steppe/server";
import { advertisedHost, type InterfaceAddress, parseEndpoint } from "./addresses.ts";
import type { Checks } from "./checks.ts";
import type { AgentConfig } from "./config.ts";
import { DEFAULTS } from "./defaults.ts";
import { joinAddresses } from "./join.ts";
import type { FileOptions } from "./options.ts";

/** Valid lengths of `server.encrypt`, which is an AES key in Nomad. */
const KEY_BYTES = [16, 24, 32];

/** Returns undefined if the agent runs no nats-server. The gossip options then have no effect. */
export function compileManagedNats(
  options: FileOptions,
  { server, bindAddr, ports, advertise }: Pick<AgentConfig, "server" | "bindAddr" | "ports" | "advertise">,
  interfaces: readonly InterfaceAddress[],
  checks: Checks,
): ManagedNatsConfig | undefined {
  const { enabled, bootstrapExpect: expected = 1, join } = server;
  if (!enabled || expected === 1 || options.nats !== undefined) return undefined;
  const port = checks.between("ports.serf", options.ports?.serf ?? DEFAULTS.serfPort, 1, 65_535);
  if (port === ports.http || port === ports.rpc)
    checks.refuse("ports.serf", "must differ from ports.http and ports.rpc");
  const host = checks.host("addresses.serf", options.addresses?.serf ?? bindAddr);
  const listensEverywhere = advertisedHost(host, interfaces) !== host;
  const advertised = options.advertise?.serf ?? (listensEverywhere ? advertise.rpc.host : host);
  const key = options.server?.encrypt || undefined;
  if (key !== undefined && !KEY_BYTES.includes(Buffer.from(key, "base64").length)) {
    checks.refuse(
      "server.encrypt",
      "must be 16, 24 or 32 bytes in base64: run `steppe operator gossip keyring generate`",
    );
  }
  const ownSpelling = joinAddresses({ join: options.server?.join ?? [] }, "server", checks);
  return {
    expected,
    listen: { host, port },
    advertise: checks.endpoint("advertise.serf", advertised, port),
    join: [...new Set(join.map((address) => atPort(address, DEFAULTS.serfPort) ?? address))],
    rpcJoin: [...new Set([...ownSpelling, ...join.flatMap((address) => atPort(address, DEFAULTS.rpcPort) ?? [])])],
    key,
    earlyElections: options.server?.early_elections ?? true,
  };
}

/**
 * Warns that Nomad's gossip options are unused. In Steppe they configure the nats-server that an agent runs, but files
 * written for Nomad set them even where the agent runs none.
 */
export function warnOfGossipOptions({ ports, addresses, advertise, server }: FileOptions): string[] {
  const given = {
    "ports.serf": ports?.serf,
    "addresses.serf": addresses?.serf,
    "advertise.serf": advertise?.serf,
    "server.encrypt": server?.encrypt,
    "server.early_elections": server?.early_elections,
  };
  const why = "it applies only to a server with bootstrap_expect above 1 and no nats block";
  return Object.entries(given).flatMap(([path, value]) => (value === undefined ? [] : `${path} is ignored: ${why}`));
}

/**
 * Replaces the default RPC or gossip port in `address` with `port`: a server that uses the default for one of the two
 * ports is assumed to use it for both. Returns undefined if the address has any other port.
 */
export function atPort(address: string, port: number): string | undefined {
  const endpoint = parseEndpoint(address, port);
  const isDefault = endpoint?.port === DEFAULTS.rpcPort || endpoint?.port === DEFAULTS.serfPort;
  return isDefault ? formatEndpoint({ ...endpoint, port }) : undefined;
}
