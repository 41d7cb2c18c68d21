// Finds a Compose project's mounts of the user's own data, and decides which to replace with private volumes.
//
// 1. Mounts at and below a writable path form one tree, so that containers see each other's writes, as under Compose.
// 2. A path for which the user chooses a mode with `-compose-mounts` starts a separate tree.
// 3. A whole tree has one mode: `shared` mounts the user's data itself, `copy` a private copy of that data, and `empty`
//    an empty private volume.
import { realpathSync, type Stats, statSync } from "node:fs";
import { homedir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { own } from "@steppe/model";
import { ALL_OTHERS, MOUNT_MODES, type MountMode } from "../../../faults/compose-services.ts";
import type { Model, Mount } from "./model.ts";

export interface HostMount {
  readonly service: string;
  readonly mount: Mount;
  /** A resolved path on this machine, or `device:` followed by a volume's device, such as an NFS share. */
  readonly source: string;
  readonly isFile: boolean;
}

export interface Tree {
  readonly source: string;
  /** The name that the user knows: the path at the root of these mounts, or the volume's name for a device. */
  readonly name: string;
  readonly isFile: boolean;
  /** The driver options that mount the device, if the source is a device. */
  readonly device: Readonly<Record<string, string>> | undefined;
  readonly choice: MountMode | undefined;
  readonly mounts: readonly HostMount[];
}

export interface SettledTree extends Tree {
  readonly mode: MountMode;
  /** The name of a container outside the cluster that mounts this tree, or a path above or below it. */
  readonly usedBy: string | undefined;
}

const DEVICE = "device:";
/** Paths that hold kernel and system interfaces instead of data. Copying them would be useless. */
const NOT_DATA =
  /^\/(proc|sys|dev(?!\/shm\/)|run\/(udev|dbus|systemd|containerd|docker)|tmp\/\.X11-unix)(\/|$)|^\/run$|\.sock$/;

export function hostMounts(model: Model): HostMount[] {
  return Object.entries(model.services).flatMap(([service, { volumes = [] }]) =>
    volumes.flatMap((mount) => {
      const source = sourceOf(mount, model);
      const kind = source === undefined ? undefined : dataAt(source);
      return source === undefined || kind === undefined ? [] : { service, mount, source, isFile: kind === "file" };
    }),
  );
}

/** Undefined for a source without data, such as a socket. A missing path counts as a directory: Docker creates one. */
export function dataAt(source: string): "file" | "directory" | undefined {
  if (NOT_DATA.test(source)) return undefined;
  const stats = statOf(source);
  if (stats === undefined || stats.isDirectory()) return "directory";
  return stats.isFile() ? "file" : undefined;
}

/**
 * Groups the mounts into trees: a writable path, or a path named in `given`, with the mounts at and below it. `given`
 * has the modes that the user chose, by volume name or by path relative to `directory`. Throws for an unknown mount.
 */
export function findTrees(model: Model, directory: string, given: Readonly<Record<string, MountMode>>): Tree[] {
  const mounts = hostMounts(model);
  const choices = new Map<string, MountMode>();
  for (const [name, mode] of Object.entries(given)) {
    if (!MOUNT_MODES.includes(mode))
      throw new Error(`the mount ${name} must be one of ${MOUNT_MODES.join(", ")}, got ${JSON.stringify(mode)}`);
    if (name === ALL_OTHERS) continue;
    const path = realPath(resolve(directory, name.replace(/^~(?=\/|$)/, homedir())));
    const named = mounts.find(({ mount }) => mount.source === name) ?? mounts.find(({ source }) => source === path);
    const known = [...new Set(mounts.map((it) => nameOf(it)))].join(", ");
    if (named === undefined)
      throw new Error(`unknown mount ${name}: ${known ? `expected one of ${known}` : "the project has no bind mount"}`);
    choices.set(named.source, mode);
  }
  const written = mounts.flatMap(({ source, mount }) => (mount.read_only ? [] : source));
  const candidates = [...new Set([...written, ...choices.keys()])];
  const roots = candidates.filter((it) => choices.has(it) || !candidates.some((other) => isBelow(it, other)));
  const rootOf = ({ source }: HostMount): string | undefined =>
    roots.filter((it) => it === source || isBelow(source, it)).sort((a, b) => b.length - a.length)[0];
  return roots.map((source) => {
    const top = mounts.find((it) => it.source === source) as HostMount;
    return {
      source,
      name: nameOf(top),
      isFile: top.isFile,
      device: source.startsWith(DEVICE) ? own(model.volumes, top.mount.source ?? "")?.driver_opts : undefined,
      choice: choices.get(source) ?? own(given, ALL_OTHERS),
      mounts: mounts.filter((it) => rootOf(it) === source),
    };
  });
}

type User = { readonly name: string; readonly sources: readonly string[] };

/**
 * Decides how to mount each tree of host paths. Unless the user chose a mode, it is `shared` (the user's data itself),
 * or a private `copy` if a container outside the cluster mounts the tree or the cluster has lossy disks, which simulate
 * power loss.
 */
export function settleTrees(trees: readonly Tree[], others: readonly User[], lossyDisks: boolean): SettledTree[] {
  return trees.map((tree) => {
    const usedBy = userOf(tree.source, others);
    return { ...tree, usedBy, mode: tree.choice ?? (usedBy !== undefined || lossyDisks ? "copy" : "shared") };
  });
}

export function userOf(source: string, others: readonly User[]): string | undefined {
  return others.find(({ sources }) => sources.some((it) => overlaps(it, source)))?.name;
}

/**
 * Returns warnings about which trees of host paths are shared or copied, and about each mount that no longer sees the
 * writes to a nested tree.
 */
export function describeTrees(trees: readonly SettledTree[], all: readonly HostMount[]): string[] {
  const listed = (matches: (tree: SettledTree) => boolean, text: (names: string) => string): string[] => {
    const names = trees.filter(matches).map(({ name }) => name);
    return names.length === 0 ? [] : [text(names.join(", "))];
  };
  const treeOf = (mount: HostMount) => trees.find(({ mounts }) => mounts.some((it) => it.mount === mount.mount));
  const isShared = (tree: SettledTree | undefined): boolean => (tree?.mode ?? "shared") === "shared";
  return [
    ...listed(
      ({ mode, choice }) => mode === "shared" && choice === undefined,
      (names) =>
        `The Compose services write to your own ${names}. The data stays from one run to the next, a crash can damage it, and so can starting your project meanwhile. To protect it, pass -compose-mounts PATH=copy or PATH=empty; to accept this, PATH=shared.`,
    ),
    ...listed(
      ({ mode, choice, usedBy }) => mode === "copy" && (choice ?? usedBy) === undefined,
      (names) =>
        `The Compose services get a private copy of ${names}, since only that can lose power. To choose, pass -compose-mounts PATH=copy, PATH=empty or PATH=shared.`,
    ),
    ...trees.flatMap(({ name, mode, usedBy }) => {
      if (usedBy === undefined || mode === "empty") return [];
      return mode === "shared"
        ? `${name} is shared as you chose, although the container ${usedBy} has it mounted. Two writers can destroy its data.`
        : `The Compose services get a private copy of ${name}, which the container ${usedBy} has mounted. If a service does not start on that copy, pass -compose-mounts ${name}=empty.`;
    }),
    ...all.flatMap((outer) =>
      trees
        .filter((inner) => isBelow(inner.source, outer.source) && !(isShared(inner) && isShared(treeOf(outer))))
        .map(
          ({ name }) =>
            `The Compose service ${outer.service} mounts ${outer.source}, but does not see there what the services write to ${name}.`,
        ),
    ),
  ];
}

/** The host path or device that a volume's driver options name. Undefined if Docker stores the volume's data itself. */
export function sourceOfVolume({ device, type, o = "" }: Readonly<Record<string, string>>): string | undefined {
  if (device === undefined || type === "tmpfs") return undefined;
  if (/(^|,)r?bind(,|$)/.test(o)) return realPath(device);
  return `${DEVICE}${/addr=([^,]*)/.exec(o)?.[1] ?? ""}${device}`;
}

export function overlaps(one: string, other: string): boolean {
  return one === other || isBelow(one, other) || isBelow(other, one);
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

function nameOf({ source, mount }: HostMount): string {
  return source.startsWith(DEVICE) ? (mount.source ?? "") : source;
}

function statOf(path: string): Stats | undefined {
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
}
