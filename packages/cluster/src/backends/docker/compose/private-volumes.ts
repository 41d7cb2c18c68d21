// Keeps Compose services from writing to the user's own files, by redirecting each mounted tree of those files to a
// private volume. The volume starts as a copy of the tree, or empty; a tree in `shared` mode gets no volume.
//
// Steppe cannot know which files matter, so it shares only those that the user names. A copy is a Docker volume, so
// that lossy disks, `corrupt` and the cleanup need no second mechanism.
import { basename, join, relative } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { csvField, docker, dockerLines, LONG, streamDocker } from "../../../host/docker.ts";
import type { ClusterOptions } from "../../../topology/options.ts";
import type { ClusterProject } from "./cluster-project.ts";
import type { CopyOrder } from "./copy-tree.ts";
import { type HostMount, isBelow, isMissing, type Tree } from "./host-mounts.ts";
import type { Mount } from "./model.ts";

export interface PrivateVolumes {
  /** Each volume's Docker name, by its key in the generated Compose file. */
  readonly names: ReadonlyMap<string, string>;
  /** Maps each mount in the user's Compose file to its replacement. */
  readonly mounts: ReadonlyMap<Mount, Mount>;
  /** The source paths of the replacement mounts that are single files. */
  readonly files: readonly string[];
}

/** What `copy-process.ts` is given for each tree. */
export interface CopierOrder extends CopyOrder {
  /** The advice for the user if the copy fails. */
  readonly remedy: string;
}

export interface CopierOptions extends Pick<ClusterOptions, "signal" | "onProgress"> {
  /** The arguments of `docker run` for the container that makes the copies, with these mounts. */
  copierArguments(mounts: readonly string[]): string[];
}

interface Volume {
  readonly tree: Tree;
  readonly key: string;
  readonly name: string;
}

/** `ofHost` has all mounts of the user's data, including those in no tree. */
export async function createPrivateVolumes(
  all: readonly Tree[],
  ofHost: readonly HostMount[],
  { composeName, composeLabel }: ClusterProject,
  { signal, onProgress, copierArguments }: CopierOptions,
): Promise<PrivateVolumes> {
  const volumes = all
    .filter(({ mode }) => mode !== "shared")
    .map((tree, n): Volume => ({ tree, key: `steppe-private-${n}`, name: `${composeName}_steppe-private-${n}` }));
  // Docker fills an empty volume from the image, even if it is read-only and is really a directory of the user's.
  const readOnly = ofHost.flatMap(({ mount }): [Mount, Mount][] =>
    mount.type === "volume" && mount.read_only
      ? [[mount, { ...mount, volume: { ...mount.volume, nocopy: true } }]]
      : [],
  );
  if (volumes.length === 0) return { names: new Map(), mounts: new Map(readOnly), files: [] };
  await Promise.all(volumes.map(({ name }) => docker("volume", "create", `--label=${composeLabel}`, name)));
  const paths = await dockerLines("volume", "inspect", "--format={{.Mountpoint}}", ...volumes.map(({ name }) => name));

  // Mounting a path that does not exist would create it among the user's files.
  const filled = volumes.filter(({ tree }) => tree.device !== undefined || !isMissing(tree.source));
  const orders = filled.map((it) => orderFor(it, all));
  const args = ["run", "--rm", ...copierArguments(filled.flatMap(copierMounts)), JSON.stringify(orders)];
  let reason = "";
  const code = await streamDocker({ ...LONG, signal }, args, async ({ stdout, stderr }) => {
    createInterface({ input: stdout }).on("line", (line) => onProgress?.(line));
    reason = await text(stderr);
  });
  if (code !== 0) throw new Error(reason.trim() || `copying the bind mounts failed with exit code ${code}`);
  const mounts = new Map([...readOnly, ...volumes.flatMap((it, n) => mountsInto(it, paths[n] ?? ""))]);
  const files = volumes.flatMap(({ tree }) => tree.mounts.filter(({ isFile }) => isFile));
  return {
    names: new Map(volumes.map(({ key, name }) => [key, name])),
    mounts,
    files: files.flatMap(({ mount }) => mounts.get(mount)?.source ?? []),
  };
}

function copierMounts({ tree: { source, device }, key, name }: Volume): string[] {
  const options = Object.entries(device ?? {}).map((pair) => `volume-opt=${pair.join("=")}`);
  const from = device === undefined ? ["type=bind", `source=${source}`] : ["type=volume", "volume-nocopy", ...options];
  const mounts = [
    [...from, `target=/from/${key}`, "readonly"],
    ["type=volume", `source=${name}`, `target=/to/${key}`],
  ];
  return mounts.map((fields) => `--mount=${fields.map(csvField).join(",")}`);
}

function orderFor({ tree, key }: Volume, all: readonly Tree[]): CopierOrder {
  const { name, source, device, isFile, mode, mounts, data, region } = tree;
  const below = (others: readonly { readonly source: string }[]): string[] =>
    others.flatMap((it) => (isBelow(it.source, source) ? relative(source, it.source) : []));
  // A device is mounted whole.
  const subpath = device && mounts.find((it) => it.source === source)?.mount.volume?.subpath;
  return {
    name: region === undefined ? name : `${name} for ${region}`,
    remedy: remedyFor(tree),
    from: join("/from", key, subpath ?? ""),
    to: join("/to", key, isFile ? basename(source) : ""),
    only: mode === "empty" ? below(mounts) : undefined,
    hollow: isFile && mode === "empty" ? [""] : below(all.map(({ whole }) => whole)),
    steady: mode === "empty" ? [] : data.map((it) => relative(source, it.source)),
  };
}

/** What to do if the tree cannot be copied. An empty directory is no remedy for one that holds the project's code. */
function remedyFor({ data, whole }: Tree): string {
  const emptied = [...new Set(data.map((it) => `${it.name}=empty`))];
  const emptying = emptied.length === 0 ? "" : `To start without the data, pass -compose-mounts ${emptied}. `;
  return `${emptying}If the services only read there, mount it with :ro. To let them write to your own files while nothing else does, pass -compose-mounts ${whole.name}=shared`;
}

/**
 * Pairs each of the tree's mounts with its replacement. A subpath is bind-mounted from `path`, the volume's directory
 * on the Docker host, because Docker before 26 cannot mount part of a volume.
 */
function mountsInto({ tree, key }: Volume, path: string): [Mount, Mount][] {
  return tree.mounts.map(({ mount, source }) => {
    const { target, read_only = false, type, volume } = mount;
    const part = tree.isFile ? basename(source) : relative(tree.source, source);
    // Docker copies the image's files into an empty volume, but not into a bind mount. So a volume that replaces a bind
    // mount gets `nocopy`.
    const whole = { type: "volume", source: key, volume: { nocopy: type === "bind" || Boolean(volume?.nocopy) } };
    const ofPart = { type: "bind", source: join(path, part), bind: { create_host_path: true } };
    return [mount, { ...(part === "" ? whole : ofPart), target, read_only }];
  });
}
