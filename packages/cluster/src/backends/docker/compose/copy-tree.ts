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
}

interface Entry {
  /** The path below the root, with a leading slash; empty for the root. In Latin-1, which preserves every byte. */
  readonly path: string;
  readonly stats: Stats;
  readonly isHollow: boolean;
}

/** Throws before copying anything if the files' total size exceeds `bytesMax`. */
export function copyTree(order: CopyOrder, bytesMax: number, onProgress: (bytes: number, total: number) => void): void {
  const entries: Entry[] = [];
  let total = 0;
  for (const entry of walk(order, "")) {
    entries.push(entry);
    total += bytesOf(entry);
    if (total > bytesMax) throw new RangeError(`${order.name} has more than ${bytesMax.toLocaleString("en-US")} bytes`);
  }
  const linked = new Map<string, Buffer>();
  let bytes = 0;
  for (const entry of entries) {
    onProgress(bytes, total);
    unlessMissing(() => create(order, entry, linked));
    bytes += bytesOf(entry);
  }
  // Set the metadata last, children first: creating a child changes its directory's modification time.
  for (const { path, stats } of entries.reverse()) {
    const file = fileAt(order.to, path);
    unlessMissing(() => {
      lchownSync(file, stats.uid, stats.gid);
      if (!stats.isSymbolicLink()) chmodSync(file, stats.mode);
      lutimesSync(file, stats.atimeMs / 1000, stats.mtimeMs / 1000);
    });
  }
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
