// Copies a directory that may be in use, preserving owners, modes, times and links. Treats file names as raw bytes.
import {
  chmodSync,
  copyFileSync,
  lchownSync,
  linkSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  rmSync,
  type Stats,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { unlessMissing } from "@steppe/runtime/unless-missing";

export interface CopyOrder {
  /** The directory's name in progress and error messages. */
  readonly name: string;
  readonly from: string;
  readonly to: string;
  /** If set, only these paths, relative to `from`, and their parent directories are copied. */
  readonly only?: readonly string[] | undefined;
  /** Paths below `from` that are copied without their contents. */
  readonly hollow: readonly string[];
  /** Paths, relative to `from`, whose copy must be of one instant, as that of a database must. */
  readonly steady: readonly string[];
}

export interface CopyLimits {
  readonly bytes: number;
  readonly files: number;
  /** How long to wait for the `steady` paths to rest. */
  readonly restMs: number;
}

type Progress = (bytes: number, total: number) => void;

interface Entry {
  /** The path below the root, with a leading slash; empty for the root. In Latin-1, which preserves every byte. */
  readonly path: string;
  readonly stats: Stats;
  readonly isHollow: boolean;
}

/** Lists the files, and returns the function that copies them. Throws as soon as the list exceeds a limit. */
export function planCopy(order: CopyOrder, limits: CopyLimits): (onProgress: Progress) => void {
  const entries = list(order, [""], limits);
  return (onProgress) => {
    createAll(order, [...entries.values()], onProgress);
    catchUp(order, entries, limits);
    // Set the metadata last, children first: creating a child changes its directory's modification time.
    for (const { path, stats } of [...entries.values()].reverse()) {
      const file = fileAt(order.to, path);
      unlessMissing(() => {
        lchownSync(file, stats.uid, stats.gid);
        if (!stats.isSymbolicLink()) chmodSync(file, stats.mode);
        lutimesSync(file, stats.atimeMs / 1000, stats.mtimeMs / 1000);
      });
    }
  };
}

/** Copies what has changed in the `steady` paths, until nothing has. Then all their files are as at one instant. */
function catchUp(order: CopyOrder, copied: Map<string, Entry>, limits: CopyLimits): void {
  const roots = order.steady.map(asBytes);
  for (const endMs = performance.now() + limits.restMs; ; ) {
    const isLast = performance.now() >= endMs;
    const now = list(order, roots, limits);
    const before = [...copied.keys()].filter((path) => roots.some((it) => `${path}/`.startsWith(`${it}/`)));
    const changed = [...new Set([...now.keys(), ...before])].filter(
      (it) => stampOf(now.get(it)) !== stampOf(copied.get(it)),
    );
    if (changed.length === 0) return;
    if (isLast) throw new Error(`.${changed[0]} keeps changing. Stop what writes there`);
    for (const path of changed.toReversed())
      if (copied.delete(path)) rmSync(fileAt(order.to, path), { recursive: true, force: true });
    const fresh = changed.flatMap((it) => now.get(it) ?? []);
    for (const entry of fresh) copied.set(entry.path, entry);
    createAll(order, fresh, () => {});
  }
}

function list(order: CopyOrder, roots: readonly string[], limits: CopyLimits): Map<string, Entry> {
  const entries = new Map<string, Entry>();
  let bytes = 0;
  for (const root of roots) {
    for (const entry of walk(order, root)) {
      if (!entries.has(entry.path)) bytes += bytesOf(entry);
      entries.set(entry.path, entry);
      const unit = (bytes > limits.bytes && "bytes") || (entries.size > limits.files && "files");
      if (unit)
        throw new Error(`it has more than ${limits[unit].toLocaleString("en-US")} ${unit}, the limit for a copy`);
    }
  }
  return entries;
}

function createAll(order: CopyOrder, entries: readonly Entry[], onProgress: Progress): void {
  const linked = new Map<string, Buffer>();
  const total = entries.reduce((sum, it) => sum + bytesOf(it), 0);
  let bytes = 0;
  for (const entry of entries) {
    onProgress(bytes, total);
    unlessMissing(() => create(order, entry, linked));
    bytes += bytesOf(entry);
  }
}

/** Differs after each change to a file. A directory's changes show in its entries. */
function stampOf(entry: Entry | undefined): string | undefined {
  if (entry === undefined) return undefined;
  const { stats, isHollow } = entry;
  return stats.isDirectory() || isHollow ? "" : `${stats.dev} ${stats.ino} ${stats.size} ${stats.ctimeMs}`;
}

function* walk(order: CopyOrder, path: string): Generator<Entry> {
  const file = fileAt(order.from, path);
  // A program that uses the source directory may delete a file at any moment.
  const stats = unlessMissing(() => lstatSync(file));
  // A socket, FIFO or device holds no data.
  if (stats === undefined || !(stats.isFile() || stats.isDirectory() || stats.isSymbolicLink())) return;
  const isHollow = order.hollow.some((it) => asBytes(it) === path);
  yield { path, stats, isHollow };
  if (!stats.isDirectory() || isHollow) return;
  for (const name of unlessMissing(() => readdirSync(file, "latin1")) ?? []) {
    const child = `${path}/${name}`;
    if (order.only?.some((it) => `${asBytes(it)}/`.startsWith(`${child}/`)) ?? true) yield* walk(order, child);
  }
}

/** Copies one entry. `linked` maps each hard-linked inode to its first copy, so that later names link to that copy. */
function create({ from, to }: CopyOrder, { path, stats, isHollow }: Entry, linked: Map<string, Buffer>): void {
  const [source, copy, inode] = [fileAt(from, path), fileAt(to, path), `${stats.dev} ${stats.ino}`];
  const first = linked.get(inode);
  if (stats.isDirectory()) mkdirSync(copy, { recursive: true });
  else if (stats.isSymbolicLink()) symlinkSync(readlinkSync(source, "buffer"), copy);
  else if (isHollow) writeFileSync(copy, "");
  else if (first !== undefined) linkSync(first, copy);
  else {
    copyFileSync(source, copy);
    if (stats.nlink > 1) linked.set(inode, copy);
  }
}

function bytesOf({ stats, isHollow }: Entry): number {
  return stats.isFile() && !isHollow ? stats.size : 0;
}

function asBytes(path: string): string {
  return path === "" ? "" : `/${Buffer.from(path).toString("latin1")}`;
}

function fileAt(root: string, path: string): Buffer {
  return Buffer.concat([Buffer.from(root), Buffer.from(path, "latin1")]);
}
