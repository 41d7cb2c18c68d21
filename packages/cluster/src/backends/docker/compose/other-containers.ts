// What the engine's other containers use of this machine. The user's own project may be among them.
import { dockerLines, inspectAll } from "../../../host/docker.ts";
import { COMPOSE_LABELS } from "../emulator/protocol.ts";
import { type EngineMount, readMounts } from "./engine-mounts.ts";

export interface OtherContainer {
  readonly name: string;
  /** As `source` in `HostMount`. */
  readonly sources: readonly string[];
  readonly ports: readonly { readonly host: string; readonly port: number; readonly protocol: string }[];
}

interface Inspection {
  readonly Name: string;
  readonly Mounts: readonly EngineMount[];
  readonly NetworkSettings: {
    readonly Ports: Readonly<Record<string, readonly { HostIp: string; HostPort: string }[] | null>> | null;
  };
}

/** Those that run, and the services of other clusters, which a fault may hold down. `cluster` is this one's name. */
export async function otherContainers(cluster: string): Promise<OtherContainer[]> {
  const lists = await Promise.all([
    dockerLines("ps", "--quiet"),
    dockerLines("ps", "--quiet", "--all", `--filter=label=${COMPOSE_LABELS.machine}`),
  ]);
  const all = await inspectAll<Inspection>([...new Set(lists.flat())]);
  const others = all.filter(({ Name }) => !Name.startsWith(`/${cluster}-`));
  const backingOf = await readMounts(others.flatMap(({ Mounts }) => Mounts));
  return others.map(({ Name, Mounts, NetworkSettings }) => ({
    name: Name.slice(1),
    sources: Mounts.flatMap((it) => backingOf(it)?.path ?? []),
    ports: Object.entries(NetworkSettings.Ports ?? {}).flatMap(([port, bindings]) =>
      (bindings ?? []).map((it) => ({
        host: it.HostIp,
        port: Number(it.HostPort),
        protocol: port.split("/")[1] ?? "",
      })),
    ),
  }));
}
