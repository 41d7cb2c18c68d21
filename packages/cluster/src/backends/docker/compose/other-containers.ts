// Finds the host paths and ports used by containers outside this cluster, such as the user's own running project.
import { createHash } from "node:crypto";
import { basename } from "node:path";
import { inspectAll, isLive, listContainers } from "../../../host/docker.ts";
import { COMPOSE_LABELS } from "../emulator/protocol.ts";
import { type EngineMount, readMounts } from "./engine-mounts.ts";
import { isBelow } from "./host-mounts.ts";

export interface OtherContainer {
  readonly name: string;
  /** What the container mounts, as in `Backing.path`. */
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

/**
 * Lists the running containers outside the cluster named `cluster`. Also lists other clusters' stopped Compose
 * services, which may be down only because of a fault.
 */
export async function otherContainers(cluster: string): Promise<OtherContainer[]> {
  const listed = (await listContainers({})).filter(
    ({ name, status, labels }) =>
      !name.startsWith(`${cluster}-`) && (isLive(status) || COMPOSE_LABELS.machine in labels),
  );
  const others = await inspectAll<Inspection>(listed.map(({ id }) => id));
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

/** A container that mounts the path, or one above or below it. Under WSL 2, a mount is named by its path's SHA-256. */
export function holderOf(
  path: string,
  others: readonly Pick<OtherContainer, "name" | "sources">[],
): string | undefined {
  const hash = createHash("sha256").update(path).digest("hex");
  const leadsThere = (it: string): boolean =>
    it === path || isBelow(it, path) || isBelow(path, it) || basename(it) === hash;
  return others.find(({ sources }) => sources.some(leadsThere))?.name;
}
