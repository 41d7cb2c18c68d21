// `sockaddr "GetPrivateInterfaces | attr \"name\""`: addresses of the machine, in a template language within the template.
import { readFileSync } from "node:fs";
import { type NetworkInterfaceInfo, networkInterfaces } from "node:os";
import { own } from "@steppe/model";
import { type Functions, parseTemplate } from "@steppe/template";
import { listOf, regexp, textOf, wholeOf } from "@steppe/template/functions";
import { isInNetwork } from "../../fingerprint/in-network.ts";

/** An address of a network interface. The field names are the attribute names that templates use. */
interface Address {
  readonly name: string;
  readonly address: string;
  readonly type: "IPv4" | "IPv6";
  readonly network: string;
  readonly size: string;
  readonly flags: string;
  readonly mac: string;
}

export type Interfaces = NodeJS.Dict<NetworkInterfaceInfo[]>;

const RFC_1918 = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16"];
const RFC_6598 = ["100.64.0.0/10"];
const PRIVATE = [...RFC_1918, ...RFC_6598, "fc00::/7"];
/** Special-purpose ranges, which count as neither private nor public. */
const SPECIAL = ["0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "192.0.2.0/24", "198.18.0.0/15", "::1/128", "fe80::/10"];
const RFCS = { 1918: RFC_1918, 4193: ["fc00::/7"], 6598: RFC_6598, 6890: [...PRIVATE, ...SPECIAL] };

/** `defaultInterface` returns the interface of the host's default route. */
export function sockaddrFunction(interfaces = networkInterfaces, defaultInterface = readDefaultInterface): Functions {
  return {
    sockaddr: (...words) => {
      const source = words.length === 0 ? "GetPrivateIP" : words.map(textOf).join(" ");
      return renderAddressTemplate(`{{${source}}}`, interfaces(), defaultInterface());
    },
  };
}

/** Renders a sockaddr template, from a task or from an agent's configuration. Throws `TemplateError`. */
export function renderAddressTemplate(
  source: string,
  interfaces: Interfaces = networkInterfaces(),
  defaultInterface: string | undefined = readDefaultInterface(),
): string {
  const functions = functionsOf(addressesOf(interfaces), defaultInterface);
  return parseTemplate(source, { functions }).render(undefined).replace("<no value>", "");
}

function functionsOf(all: readonly Address[], defaultName: string | undefined): Functions {
  const ofDefault = all.filter(({ name }) => name === defaultName);
  const usable = [...ofDefault, ...all.filter(({ name }) => name !== defaultName)].filter(
    (it) => !isInNetwork(it.address, SPECIAL),
  );
  const [ofPrivate, ofPublic] = [
    usable.filter((it) => isInNetwork(it.address, PRIVATE)),
    usable.filter((it) => !isInNetwork(it.address, PRIVATE)),
  ];
  const named = (name: unknown) =>
    sorted(
      all.filter((it) => matches(it, "name", `^(?:${textOf(name)})$`)),
      "type",
    );
  const joined = (addresses: readonly Address[]) => addresses.map(({ address }) => address).join(" ");
  return {
    GetAllInterfaces: () => all,
    GetDefaultInterfaces: () => ofDefault,
    GetPrivateInterfaces: () => ofPrivate,
    GetPublicInterfaces: () => ofPublic,
    GetPrivateIP: () => ofPrivate[0]?.address ?? "",
    GetPrivateIPs: () => joined(ofPrivate),
    GetPublicIP: () => ofPublic[0]?.address ?? "",
    GetPublicIPs: () => joined(ofPublic),
    GetInterfaceIP: (name) => named(name)[0]?.address ?? "",
    GetInterfaceIPs: (name) => joined(named(name)),
    attr: (name, from) => attributeOf(Array.isArray(from) ? from[0] : from, textOf(name)),
    exclude: (by, value, list) => addressesIn(list).filter((it) => !matches(it, textOf(by), textOf(value))),
    include: (by, value, list) => addressesIn(list).filter((it) => matches(it, textOf(by), textOf(value))),
    join: (name, separator, list) =>
      addressesIn(list)
        .map((it) => attributeOf(it, textOf(name)))
        .join(textOf(separator)),
    limit: (most, list) => listOf(list).slice(0, Number(wholeOf(most))),
    offset: (from, list) => listOf(list).slice(Number(wholeOf(from))),
    sort: (by, list) => sorted(addressesIn(list), textOf(by), ofDefault),
    unique: (by, list) => {
      const keyOf = (it: Address) => attributeOf(it, textOf(by));
      return addressesIn(list).filter((it, i, rest) => rest.findIndex((other) => keyOf(other) === keyOf(it)) === i);
    },
  };
}

function addressesIn(list: unknown): readonly Address[] {
  return listOf(list) as readonly Address[];
}

function attributeOf(of: unknown, name: string): string {
  if (typeof of !== "object" || of === null) return "";
  const value = own(of as Readonly<Record<string, unknown>>, name);
  if (typeof value !== "string") throw new Error(`unsupported attribute ${JSON.stringify(name)}`);
  return value;
}

/**
 * The test of `include` and `exclude`. `network` matches addresses within a CIDR range, `flags` requires all of the
 * `|`-separated flags, and `name` and `address` take regular expressions.
 */
function matches(it: Address, by: string, value: string): boolean {
  switch (by) {
    case "network":
      return value.split("|").some((network) => isInNetwork(it.address, [network]));
    case "flag":
    case "flags":
      return value.split("|").every((flag) => flagsOf(it).includes(flag.trim()));
    case "rfc":
      return value.split("|").some((rfc) => isInNetwork(it.address, own(RFCS, rfc) ?? []));
    case "type":
      return value
        .toLowerCase()
        .split("|")
        .some((type) => type === "ip" || it.type.toLowerCase() === type);
    case "name":
    case "address":
      return regexp(value).matches(attributeOf(it, by));
    default:
      return value.split("|").includes(attributeOf(it, by));
  }
}

function flagsOf({ flags, address }: Address): string[] {
  if (isInNetwork(address, ["169.254.0.0/16", "fe80::/10"])) return [...flags.split("|"), "link-local unicast"];
  return flags.includes("loopback") ? flags.split("|") : [...flags.split("|"), "forwardable", "global unicast"];
}

function sorted(list: readonly Address[], by: string, ofDefault: readonly Address[] = []): readonly Address[] {
  const keyOf = (it: Address, name: string) => {
    if (name === "default") return String(Number(!ofDefault.includes(it)));
    return name === "private" ? String(Number(!isInNetwork(it.address, PRIVATE))) : attributeOf(it, name);
  };
  const keys = by.split(",").map((key) => key.trim());
  return list.toSorted((a, b) => {
    for (const key of keys) {
      const name = key.replace(/^[+-]/, "");
      const order = keyOf(a, name).localeCompare(keyOf(b, name), "en", { numeric: true });
      if (order !== 0) return key.startsWith("-") ? -order : order;
    }
    return 0;
  });
}

function addressesOf(interfaces: Interfaces): Address[] {
  return Object.entries(interfaces).flatMap(([name, infos = []]) =>
    infos.map(({ address, family, cidr, internal, mac }) => {
      const bits = Number(cidr?.split("/")[1] ?? 0);
      const flags = internal ? "up|loopback" : "up|broadcast|multicast";
      const size = String(2n ** BigInt((family === "IPv4" ? 32 : 128) - bits));
      return { name, address, type: family, network: cidr ?? "", size, flags, mac };
    }),
  );
}

/** Undefined if there is no default route, or no /proc/net/route. */
function readDefaultInterface(): string | undefined {
  try {
    const routes = readFileSync("/proc/net/route", "latin1").split("\n").slice(1);
    return routes.map((line) => line.split("\t")).find(([, destination]) => destination === "00000000")?.[0];
  } catch {
    return undefined;
  }
}
