// Finds a Compose project's mounts of the user's own data, and groups them into trees.
//
// 1. Mounts at and below a writable path form one tree, so that containers see each other's writes, as under Compose.
// 2. A path for which the user chooses a mode with `-compose-mounts` starts a separate tree.
// 3. A whole tree has one mode. It is `copy`, a private copy of the user's data, unless the user chooses `empty`, an
//    empty private volume, or `shared`, the data itself.
// 4. If one region could see another's writes to a private tree, each region gets its own. A service without a region
//    gets the tree of the first region that writes.
import { realpathSync, type Stats, statSync } from "node:fs";
import { homedir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { groupBy } from "@steppe/checkers";
import { own } from "@steppe/model";
import { ALL_OTHERS, type ComposeService, MOUNT_MODES, type MountMode } from "../../../faults/compose-services.ts";
import { ENGINE_MOUNT } from "./engine-socket.ts";
import type { Model, Mount } from "./model.ts";

export interface HostMount {
  readonly service: string;
  readonly mount: Mount;
  /** A resolved path on this machine, or `device:` followed by a volume's device, such as an NFS share. */
  readonly source: string;
  /** The name that the user knows: the path, or the volume's name for a device. */
  readonly name: string;
  readonly isFile: boolean;
}

export interface Tree extends Pick<HostMount, "source" | "name" | "isFile"> {
  /** The driver options that mount the device, if the source is a device. */
  readonly device: Readonly<Record<string, string>> | undefined;
  readonly mode: MountMode;
  readonly mounts: readonly HostMount[];
  /** The writable mounts, except those known to hold the project's code, which the services cannot do without. */
  readonly data: readonly HostMount[];
  /** Whether the source means nothing on this machine, like a path in the engine's virtual machine. */
  readonly isForeign: boolean;
  /** Two services, as in "app in us and db in eu", of which one could see the other's writes to the user's data. */
  readonly crossing?: string;
  /** Set if this is one region's part of a tree. */
  readonly region?: string | undefined;
  /** The root of the tree before it was split between regions. */
  readonly whole: Pick<HostMount, "source" | "name">;
}

type Placement = Pick<ComposeService, "name" | "region">;

const DEVICE = "device:";
/** Paths that hold kernel and system interfaces instead of data. Copying them would be useless. */
const NOT_DATA =
  /^\/(proc|sys|dev(?!\/shm\/)|run\/(udev|dbus|systemd|containerd|docker)|tmp\/\.X11-unix)(\/|$)|^\/run$/;

export function hostMounts(model: Model): HostMount[] {
  return Object.entries(model.services).flatMap(([service, { volumes = [] }]) =>
    volumes.flatMap((mount) => {
      const source = sourceOf(mount, model);
      const kind = source === undefined ? undefined : dataAt(source);
      if (source === undefined || kind === undefined) return [];
      return {
        service,
        mount,
        source,
        name: isDevice(source) ? (mount.source ?? "") : source,
        isFile: kind === "file",
      };
    }),
  );
}

/** Undefined for a source without data, such as a socket. A missing path counts as a directory: Docker creates one. */
export function dataAt(source: string): "file" | "directory" | undefined {
  if (NOT_DATA.test(source)) return undefined;
  const stats = statOf(source);
  if (stats === undefined) return source.endsWith(".sock") ? undefined : "directory";
  if (stats.isDirectory()) return "directory";
  return stats.isFile() ? "file" : undefined;
}

/**
 * Groups the mounts into trees: a writable path, or a path named in `given`, with the mounts at and below it. `given`
 * has the modes that the user chose, by volume name or by path relative to `directory`. Throws for an unknown mount.
 */
export function findTrees(
  model: Model,
  directory: string,
  given: Readonly<Record<string, MountMode>>,
  services: readonly Placement[],
): Tree[] {
  const mounts = hostMounts(model);
  const choices = new Map<string, MountMode>();
  for (const [name, mode] of Object.entries(given)) {
    if (!MOUNT_MODES.includes(mode))
      throw new Error(`the mount ${name} must be one of ${MOUNT_MODES.join(", ")}, got ${JSON.stringify(mode)}`);
    if (name === ALL_OTHERS || name === ENGINE_MOUNT) continue;
    const path = realPath(resolve(directory, name.replace(/^~(?=\/|$)/, homedir())));
    const named = mounts.find(({ mount }) => mount.source === name) ?? mounts.find(({ source }) => source === path);
    const known = [...new Set(mounts.map((it) => it.name))].join(", ");
    if (named === undefined)
      throw new Error(`unknown mount ${name}: ${known ? `expected one of ${known}` : "the project has no bind mount"}`);
    choices.set(named.source, mode);
  }
  const contexts = Object.values(model.services).flatMap(({ build }) => build?.context ?? []);
  const code = [directory, ...contexts].map((it) => realPath(resolve(directory, it)));
  const isCode = ({ source }: HostMount): boolean => code.some((path) => isWithin(path, source));
  const usual = own(given, ALL_OTHERS) ?? "copy";
  // Docker creates a missing source, even for a read-only mount.
  const written = mounts.filter(({ source, mount }) => !mount.read_only || (!isDevice(source) && isMissing(source)));
  const copied = written.filter(({ source, mount }) => usual === "copy" && !mount.read_only && !choices.has(source));
  // Such as `./public:ro` above `./public/uploads`, which has to show the uploads.
  const readers = mounts.filter((it) => !isCode(it) && copied.some(({ source }) => isBelow(source, it.source)));
  const candidates = [...new Set([...[...written, ...readers].map(({ source }) => source), ...choices.keys()])];
  const roots = candidates.filter((it) => choices.has(it) || !candidates.some((other) => isBelow(it, other)));
  const rootOf = ({ source }: HostMount): string | undefined =>
    roots.filter((it) => isWithin(source, it)).sort((a, b) => b.length - a.length)[0];
  const treeAt = (source: string, members: readonly HostMount[]): Tree => {
    const { name, isFile, mount } = members.find((it) => it.source === source) as HostMount;
    return {
      source,
      name,
      isFile,
      device: isDevice(source) ? own(model.volumes, mount.source ?? "")?.driver_opts : undefined,
      mode: choices.get(source) ?? usual,
      mounts: members,
      data: members.filter((it) => !it.mount.read_only && !isCode(it)),
      // Docker creates a missing directory. That is expected in the project, or inside a directory that exists.
      isForeign: !isDevice(source) && !isWithin(source, realPath(directory)) && isMissing(dirname(source)),
      whole: { source, name },
    };
  };
  return roots.flatMap((root) => {
    const members = mounts.filter((it) => rootOf(it) === root);
    const tree = treeAt(root, members);
    const { mode, whole } = tree;
    // A mount above a shared tree sees into it.
    const above = mode === "shared" ? mounts.filter(({ source }) => isBelow(root, source)) : [];
    const [found] = crossings([...members, ...above], services).filter(
      ({ written, seen }) => members.includes(written) || members.includes(seen),
    );
    if (found === undefined) return tree;
    const regionFor = (mount: HostMount) => regionOf(mount, services) ?? regionOf(found.written, services);
    const crossing = [found.written, found.seen].map((it) => `${it.service} in ${regionFor(it)}`).join(" and ");
    if (mode === "shared") return { ...tree, crossing };
    return [...groupBy(members, regionFor)].flatMap(([region, ofRegion]) => {
      const sources = [...new Set(ofRegion.map(({ source }) => source))];
      return sources
        .filter((source) => !sources.some((other) => isBelow(source, other)))
        .map((source) => {
          const part = ofRegion.filter((it) => isWithin(it.source, source));
          return { ...treeAt(source, part), mode, crossing, region, whole };
        });
    });
  });
}

/** Finds the pairs of mounts by which one region could see another's writes during a partition. */
export function crossings(
  mounts: readonly HostMount[],
  services: readonly Placement[],
): { written: HostMount; seen: HostMount }[] {
  const placed = mounts.filter((it) => regionOf(it, services) !== undefined);
  return placed
    .filter(({ mount }) => !mount.read_only)
    .flatMap((written) =>
      placed
        .filter((it) => regionOf(it, services) !== regionOf(written, services) && overlaps(it.source, written.source))
        .map((seen) => ({ written, seen })),
    );
}

export function regionOf({ service }: HostMount, services: readonly Placement[]): string | undefined {
  return services.find(({ name }) => name === service)?.region;
}

function isDevice(source: string): boolean {
  return source.startsWith(DEVICE);
}

/** The host path or device that a volume's driver options name. Undefined if Docker stores the volume's data itself. */
export function sourceOfVolume({ device, type, o = "" }: Readonly<Record<string, string>>): string | undefined {
  if (device === undefined || type === "tmpfs") return undefined;
  if (/(^|,)r?bind(,|$)/.test(o)) return realPath(device);
  return `${DEVICE}${/addr=([^,]*)/.exec(o)?.[1] ?? ""}${device}`;
}

function overlaps(one: string, other: string): boolean {
  return isWithin(one, other) || isBelow(other, one);
}

function isWithin(path: string, directory: string): boolean {
  return path === directory || isBelow(path, directory);
}

export function isBelow(path: string, directory: string): boolean {
  return path !== directory && path.startsWith(directory.replace(/\/?$/, "/"));
}

/** Resolves symbolic links in the longest prefix of the path that exists and is readable. */
export function realPath(path: string): string {
  try {
    return realpathSync.native(path);
  } catch {
    return dirname(path) === path ? path : join(realPath(dirname(path)), basename(path));
  }
}

/** A path that this user may not access counts as present, because Docker can still access it. */
export function isMissing(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) === undefined;
  } catch {
    return false;
  }
}

function sourceOf({ type, source = "", volume }: Mount, { volumes }: Model): string | undefined {
  if (type === "bind") return realPath(source);
  const { driver = "local", driver_opts: options = {} } = (type === "volume" && own(volumes, source)) || {};
  const whole = driver === "local" ? sourceOfVolume(options) : undefined;
  return whole && volume?.subpath ? join(whole, volume.subpath) : whole;
}

function statOf(path: string): Stats | undefined {
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
}
