// What each container sees of the network: its interfaces, the names that resolve, and whom it reaches.
import { BlockList } from "node:net";
import type { Container, Containers } from "./containers.ts";
import type { Facts } from "./facts.ts";
import type { Config } from "./project.ts";

const ADDRESS = /\d+\.\d+\.\d+\.\d+/g;

/**
 * An unknown name and a dropped packet get no answer, so the probes still running at the end are killed. The engine's
 * DNS may be slow on a busy machine: its answer to a later query shows that it has had its turn.
 *
 * `ping` prints what the C library resolves, and then fails to bind to the address, so nothing is sent. The kernel
 * refuses a connection to a closed port, however busy the container is.
 */
const probes = (names: readonly string[], addresses: readonly string[]) => `setsid sh -c '
for address in ${addresses.join(" ")}; do echo reaches $address $(nc $address 9 2>&1) & done
for name in ${names.join(" ")}; do
  echo dns $name $(nslookup -type=a $name) &
  echo libc $name $(ping -4 -c1 -I 240.0.0.1 $name) &
done
sleep 0.3; grep -q 127.0.0.11 /etc/resolv.conf && nslookup -type=ptr $(hostname -i | cut -d" " -f1) >/dev/null
sleep 0.3; kill -9 0' | cat`;

export async function observeNetwork(containers: Containers): Promise<Facts> {
  const facts: Facts = new Map();
  const script = probes(namesIn(containers.config), [...containers.endpoints.keys()]);
  await containers.each(async (container) => {
    addInterfaces(facts, containers, container, await container.run("ip -o -4 address; ip -4 route"));
    const hosts = await container.run("cat /etc/hosts");
    const lines = await container.run(script);
    addNames(facts, containers, container, lines, hosts);
    addReach(facts, containers, container, lines);
  });
  return facts;
}

/** Which of the targets each container reaches. */
export async function observeReach(containers: Containers, targets = containers): Promise<Facts> {
  const facts: Facts = new Map();
  const script = probes([], [...targets.endpoints.keys()]);
  await containers.each(async (container) => addReach(facts, targets, container, await container.run(script)));
  return facts;
}

export function isInSubnet(address: string, subnet: string): boolean {
  const [base = "", bits] = subnet.split("/");
  const list = new BlockList();
  list.addSubnet(base, Number(bits));
  return list.check(address);
}

/** Every name that the project gives to a container, alone and qualified by each network of that container. */
function namesIn({ name: project, services, networks = {} }: Config): string[] {
  const names = Object.entries(services).flatMap(([name, service]) => {
    const { hostname, container_name, scale, deploy, links = [], extra_hosts = [], networks: attached = {} } = service;
    const numbered = Array.from({ length: deploy?.replicas ?? scale ?? 1 }, (_, n) => `${project}-${name}-${n + 1}`);
    const linked = links.map((it) => it.replace(/.*:/, ""));
    const own = [name, ...numbered, container_name ?? [], hostname ?? [], ...linked].flat();
    const qualified = Object.entries(attached).flatMap(([key, it]) =>
      [...own, ...(it?.aliases ?? [])].flatMap((name) => [name, `${name}.${networks[key]?.name}`]),
    );
    return [...own, ...qualified, ...extra_hosts.map((it) => it.replace(/[=:].*/, ""))];
  });
  return [...new Set(names)];
}

function addInterfaces(facts: Facts, containers: Containers, { label }: Container, lines: readonly string[]): void {
  const { config, endpoints } = containers;
  const gateway = lines.find((it) => it.startsWith("default "))?.match(ADDRESS)?.[0];
  const interfaces = lines.flatMap((it) => /^\d+: (?!lo )\S+ +inet (\S+)/.exec(it)?.[1] ?? []);
  facts.set(`${label} interfaces`, { value: String(interfaces.length) });
  for (const prefix of interfaces) {
    const [address = "", bits] = prefix.split("/");
    const { network = "", container } = endpoints.get(address) ?? {};
    const isDefault = gateway !== undefined && isInSubnet(gateway, prefix);
    if (isDefault) facts.set(`${label} route default`, { value: network });
    const { subnet, ip_range } = config.networks?.[network]?.ipam?.config?.find((it) => it.subnet?.includes(".")) ?? {};
    if (subnet === undefined) continue;
    const isFixed = config.services[container?.service ?? ""]?.networks?.[network]?.ipv4_address !== undefined;
    const range = [ip_range, subnet].find((it) => it !== undefined && isInSubnet(address, it));
    const value = `${isFixed || range === undefined ? address : `one of ${range}`} with ${bits} bits`;
    facts.set(`${label} address ${network}`, { value: isDefault ? `${value} via ${gateway}` : value, subnet });
  }
}

function addNames(facts: Facts, containers: Containers, { label }: Container, lines: string[], hosts: string[]): void {
  const answers = (topic: string) =>
    lines.flatMap((line) => {
      const [first, name = "", ...rest] = line.split(" ");
      const addresses: string[] = rest.join(" ").match(/(?<=Name: \S+ Address: |^PING \S+ \()[\d.]+/g) ?? [];
      return first === topic && addresses.length > 0 ? [[name, addresses] as const] : [];
    });
  const add = (key: string, addresses: readonly string[]) => {
    const owners = addresses.map((it) => ownerOf(containers, it));
    facts.set(`${label} ${key}`, { value: [...new Set(owners)].sort().join(" ") });
  };
  const dns = new Map(answers("dns"));
  for (const [name, addresses] of dns) add(`dns ${name}`, addresses);
  // `ping` shows an arbitrary one of several addresses. Take the others from libc's source: /etc/hosts, or else DNS.
  for (const [name, [address = ""]] of answers("libc")) {
    const hasName = (line: string) => line.toLowerCase().split(/\s+/).includes(name.toLowerCase());
    const pinned = hosts.filter(hasName).flatMap((it) => it.match(ADDRESS) ?? []);
    add(`libc ${name}`, [address, ...(pinned.length > 0 ? pinned : (dns.get(name) ?? []))]);
  }
}

function addReach(facts: Facts, targets: Containers, { label }: Container, lines: readonly string[]): void {
  for (const line of lines) {
    const address = /^reaches (\S+) .*Connection refused/.exec(line)?.[1];
    if (address === undefined) continue;
    const service = targets.endpoints.get(address)?.container.service;
    facts.set(`${label} reaches ${ownerOf(targets, address)}`, { value: "an answer", service });
  }
}

/** Such as `db-1@back`. */
function ownerOf({ endpoints }: Containers, address: string): string {
  const endpoint = endpoints.get(address);
  return endpoint === undefined ? address : `${endpoint.container.label}@${endpoint.network}`;
}
