// Draws a project's networks, the names on them, and the published ports.
import type { SeededRandom } from "../../../packages/sim/src/kernel/random.ts";
import { type Draft, neighboursOf, type Service, shuffled, some } from "./draft.ts";

interface Network {
  readonly key: string;
  readonly body: object;
  /** A fixed address for the nth service, which the engine gives to no other container. */
  readonly address?: (n: number) => string;
}

/** So few aliases that services share them, within and across networks. `db` may also be a service's name. */
const ALIASES = ["backend", "api.example.test", "db"];

export function drawNetworks(random: SeededRandom, draft: Draft): void {
  const keys = shuffled(random, ["default", "front", "back", "admin"]).slice(0, random.pick([1, 2, 2, 3, 3]));
  const networks = keys.map((key, n) => drawNetwork(random, key, n));
  draft.top.networks = Object.fromEntries(networks.map(({ key, body }) => [key, body]));
  const attached = new Map<Service, readonly Network[]>();
  const fixedAddresses: string[] = [];

  for (const [n, service] of draft.services.entries()) {
    const { name, body, replicas } = service;
    const owners = neighboursOf(service, draft).filter((it) => attached.has(it));
    if (owners.length > 0 && random.chance(0.25)) body.network_mode = `service:${random.pick(owners).name}`;
    else if (n > 1 && random.chance(0.1)) body.network_mode = "none";
    if (body.network_mode !== undefined) continue;

    const own = [...new Set([random.pick(networks), ...some(random, networks, 0.45)])];
    const attachments = own.map(({ key, address }) => {
      const fixed = replicas === 1 && random.chance(0.6) ? address?.(n) : undefined;
      if (fixed !== undefined) fixedAddresses.push(fixed);
      const priority = random.chance(0.1) ? 100 : undefined;
      return [key, { aliases: some(random, ALIASES, 0.25), ipv4_address: fixed, priority }];
    });
    body.networks = Object.fromEntries(attachments);

    // A link to a service with several replicas resolves to a random one, so such services are not linked.
    const peers = [...attached].flatMap(([peer, theirs]) =>
      peer.replicas === 1 && theirs.some((it) => own.includes(it)) ? peer : [],
    );
    attached.set(service, own);
    if (peers.length > 0 && random.chance(0.3))
      body.links = [`${random.pick(peers).name}:${random.pick(["old", "backend"])}`];
    if (random.chance(0.3)) body.hostname = random.pick([`host-${n}`, `host-${n}`, "backend"]);
    if (replicas === 1 && random.chance(0.3)) body.container_name = `my-${name}`;
    if (random.chance(0.25))
      body.extra_hosts = [`${random.pick(["pinned", "db"])}:${random.pick(["127.0.0.9", ...fixedAddresses])}`];
    body.ports = some(random, portsOf(n, replicas), 0.22);
  }
}

function drawNetwork(random: SeededRandom, key: string, n: number): Network {
  if (random.chance(0.15)) return { key, body: { external: true, name: `outer-${key}` } };
  const body = {
    // The engine orders a container's networks by name, so a name can change which network answers first.
    ...(random.chance(0.3) && { name: `${random.pick(["a", "z"])}-net-${n}` }),
    ...(random.chance(0.3) && { internal: true }),
  };
  if (random.chance(0.55)) return { key, body };
  const at = (host: number) => `10.55.${n}.${host}`;
  const { config, address } = random.pick([
    { config: { subnet: `${at(0)}/24` }, address: (n: number) => at(254 - n) },
    { config: { subnet: `${at(16)}/28` }, address: (n: number) => at(30 - n) },
    { config: { subnet: `${at(0)}/24`, gateway: at(254) }, address: (n: number) => at(100 + n) },
    { config: { subnet: `${at(0)}/24`, gateway: at(1), ip_range: `${at(128)}/25` }, address: (n: number) => at(2 + n) },
  ]);
  return { key, body: { ...body, ipam: { config: [config] } }, address };
}

/** Below the ports that the kernel assigns. Replicas cannot share a fixed port. */
function portsOf(n: number, replicas: number): string[] {
  const port = 18_000 + 10 * n;
  const assigned = ["127.0.0.1::81", "127.0.0.1::54/udp"];
  if (replicas > 1) return assigned;
  return [
    ...assigned,
    `127.0.0.1:${port}:80`,
    `127.0.0.1:${port}:53/udp`,
    `127.0.0.2:${port + 1}:82`,
    `127.0.0.1:${port + 2}-${port + 3}:90-91/udp`,
  ];
}
