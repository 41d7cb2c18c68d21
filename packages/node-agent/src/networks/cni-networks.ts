// Sets up group networks with CNI plugins: mode `cni/NAME` from the operator's configuration files, and mode `bridge`
// if the plugins for it are installed. Another `NetworkManager` creates the empty namespace.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { CniPlace } from "../config.ts";
import type { GroupNetwork, GroupNetworkRequest, NetworkManager } from "../drivers/driver.ts";
import {
  attach,
  type CniAttachment,
  type CniNetwork,
  type CniResult,
  cniProgram,
  detach,
  detachCalls,
  readCniNetworks,
} from "./cni.ts";
import { BRIDGE, type HostNetworks, RANGE } from "./host-networks.ts";

/** Attachments are stored under /run, so that a reboot clears them along with the network namespaces. */
const ATTACHMENTS_DIR = "/run/steppe/cni";

/** Shares the bridge and subnet of host-networks.ts. Allocates from the upper half, which that module tries last. */
const BRIDGED: CniNetwork = {
  cniVersion: "0.4.0",
  name: "steppe",
  plugins: [
    {
      type: "bridge",
      bridge: BRIDGE,
      isGateway: true,
      ipam: {
        type: "host-local",
        ranges: [[{ subnet: RANGE, rangeStart: "172.26.72.1" }]],
        routes: [{ dst: "0.0.0.0/0" }],
      },
    },
    { type: "portmap", capabilities: { portMappings: true }, snat: true },
  ],
};
const FOR_BRIDGE = ["bridge", "host-local", "portmap"];

type CniPlacement = Pick<GroupNetwork, "address" | "device" | "dns">;

export class CniNetworks {
  readonly #place: CniPlace;
  readonly #host: HostNetworks;

  constructor(place: CniPlace, host: HostNetworks) {
    this.#place = place;
    this.#host = host;
  }

  /** The `cni/NAME` network modes that this node offers. */
  get modes(): string[] {
    return [...readCniNetworks(this.#place.configDir).keys()].map((name) => `cni/${name}`);
  }

  /** The installed plugin executables. */
  programs(): [name: string, path: string][] {
    const folders = this.#place.path.split(":").filter(existsSync);
    const files = folders.flatMap((folder) => readdirSync(folder, { withFileTypes: true }));
    return files.flatMap((file) => (file.isFile() ? [[file.name, join(file.parentPath, file.name)]] : []));
  }

  /** Whether CNI plugins set up networks of this mode. */
  serves(mode: string): boolean {
    if (mode !== "bridge") return mode.startsWith("cni/");
    return FOR_BRIDGE.every((type) => cniProgram(this.#place.path, type) !== undefined);
  }

  /** Wraps `base`, which creates the empty namespaces that the plugins then configure. */
  on(base: NetworkManager): NetworkManager {
    return {
      open: async (request) => {
        const empty = await base.open({ ...request, mode: "none", ports: [] });
        // A previous agent process has already configured this network without CNI.
        if (empty.address !== "" && storedAttachment(request.allocId) === undefined) return empty;
        return { ...empty, ...(await this.#open(request, empty)) };
      },
      close: async (allocId) => {
        try {
          await this.#close(allocId);
        } finally {
          await base.close(allocId);
        }
      },
    };
  }

  async #open(request: GroupNetworkRequest, { namespace }: GroupNetwork): Promise<CniPlacement> {
    const known = storedAttachment(request.allocId);
    if (known?.result !== undefined && known.namespace === namespace) return placeIn(known.result);
    // The attachment is incomplete, or its namespace was lost in a restart of the machine or the engine.
    if (known !== undefined) await this.#close(request.allocId);
    if (request.mode === "bridge") await this.#host.makeBridge();
    const attachment: CniAttachment = {
      network: this.#networkOf(request.mode),
      containerId: request.allocId,
      namespace,
      interface: "eth0",
      args: { IgnoreUnknown: "true", ...request.args },
      runtimeConfig: { portMappings: request.ports.flatMap(mappingsOf) },
    };
    // Stored before attaching, so that a partial attachment can be undone.
    storeAttachment(attachment, this.#place.path);
    const result = await attach(attachment, this.#place.path);
    storeAttachment({ ...attachment, result }, this.#place.path);
    return placeIn(result);
  }

  async #close(allocId: string): Promise<void> {
    const known = storedAttachment(allocId);
    if (known === undefined) return;
    rmSync(fileOf(allocId), { force: true });
    await detach(known, this.#place.path);
  }

  #networkOf(mode: string): CniNetwork {
    if (mode === "bridge") return BRIDGED;
    const name = mode.slice("cni/".length);
    const network = readCniNetworks(this.#place.configDir).get(name);
    if (network === undefined) throw new Error(`CNI network config not found for name ${JSON.stringify(name)}`);
    return network;
  }
}

function mappingsOf({ value, to, hostIp }: GroupNetworkRequest["ports"][number]): object[] {
  const containerPort = to > 0 ? to : value;
  return ["tcp", "udp"].map((protocol) => ({ hostPort: value, containerPort, protocol, hostIP: hostIp }));
}

/** Picks the result's first address inside the namespace, or else its first address. */
function placeIn({ interfaces = [], ips = [], dns = {} }: CniResult): CniPlacement {
  const isInside = (index: number | undefined) => index !== undefined && (interfaces[index]?.sandbox ?? "") !== "";
  const found = ips.find((it) => isInside(it.interface)) ?? ips[0];
  if (found === undefined) throw new Error("failed to configure network: no interface with an address");
  const { nameservers: servers = [], search: searches = [], options = [] } = dns;
  return {
    address: found.address.replace(/\/.*$/, ""),
    device: interfaces[found.interface ?? -1]?.name ?? "eth0",
    dns: servers.length === 0 ? undefined : { servers, searches, options },
  };
}

const fileOf = (allocId: string): string => join(ATTACHMENTS_DIR, `${allocId}.json`);

/** Stores the attachment with the plugin calls that undo it, so that `steppe cluster` can clean up for a dead agent. */
function storeAttachment(attachment: CniAttachment, path: string): void {
  const record = { ...attachment, undo: detachCalls(attachment, path) };
  mkdirSync(ATTACHMENTS_DIR, { recursive: true, mode: 0o700 });
  writeFileSync(fileOf(attachment.containerId), JSON.stringify(record), { mode: 0o600 });
}

function storedAttachment(allocId: string): CniAttachment | undefined {
  const file = fileOf(allocId);
  return existsSync(file) ? (JSON.parse(readFileSync(file, "utf8")) as CniAttachment) : undefined;
}
