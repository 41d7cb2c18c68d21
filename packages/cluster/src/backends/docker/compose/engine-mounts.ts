// Where the data of a container's mount really is. The engine also calls a bind mount in disguise a volume.
import { inspectAll } from "../../../host/docker.ts";
import { realPath, sourceOfVolume } from "./host-mounts.ts";

export interface EngineMount {
  readonly Type: string;
  /** Of a volume. */
  readonly Name?: string;
  readonly Source: string;
  readonly Destination: string;
  readonly RW: boolean;
}

export interface Backing {
  /** The directory of a volume in the engine's machine, or else as `source` in `HostMount`. */
  readonly path: string;
  readonly isVolume: boolean;
}

interface Volume {
  readonly Name: string;
  readonly Options: Readonly<Record<string, string>> | null;
}

/** Docker Desktop shows a path of this machine below one of these. */
const DESKTOP_PREFIX = /^\/(host_mnt|run\/desktop\/mnt\/host)(?=\/)/;
/** As `private-volumes.ts` mounts a part of a volume. */
const PRIVATE_VOLUME = /^.*_steppe-private-\d+\/_data(?=\/)/;

/** Resolves with a function for these mounts, which returns undefined for one that is in memory. */
export async function readMounts(all: readonly EngineMount[]): Promise<(mount: EngineMount) => Backing | undefined> {
  const volumes = await inspectAll<Volume>([...new Set(all.flatMap(({ Name }) => Name ?? []))], "volume");
  return ({ Type, Name, Source }) => {
    if (Type === "bind") {
      const [volume] = PRIVATE_VOLUME.exec(Source) ?? [];
      return { path: volume ?? realPath(Source.replace(DESKTOP_PREFIX, "")), isVolume: volume !== undefined };
    }
    const options = volumes.find((it) => it.Name === Name)?.Options ?? {};
    if (Type !== "volume" || options.type === "tmpfs") return undefined;
    const source = sourceOfVolume(options);
    return { path: source ?? Source, isVolume: source === undefined };
  };
}
