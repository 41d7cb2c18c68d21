// Copies a directory that may be in use, with its owners, modes, times and links. Names are bytes, as they are to the kernel.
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

export interface CopyOrder {
  /** For messages. */
  readonly name: string;
  readonly from: string;
  readonly to: string;
  /** Paths below `from`. With `only`, nothing is copied but these and the directories above them. */
  readonly only?: readonly string[] | undefined;
  /** Paths below `from` that are copied without their contents. */
  readonly hollow: readonly string[];
}

interface Entry {
  /** Empty, or with a leading slash. In Latin-1, which has a character for each byte. */
  readonly path: string;
  readonly stats: Stats;
  readonly isHollow: boolean;
}

/** Throws before it copies anything if the files have more than `bytesMax`. */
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
    unlessRemoved(() => create(order, entry, linked));
    bytes += bytesOf(entry);
  }
  // Children first, since creating one changes its directory's time.
  for (const { path, stats } of entries.reverse()) {
    const file = fileAt(order.to, path);
    unlessRemoved(() => {
      lchownSync(file, stats.uid, stats.gid);
      if (!stats.isSymbolicLink()) chmodSync(file, stats.mode);
      lutimesSync(file, stats.atimeMs / 1000, stats.mtimeMs / 1000);
    });
  }
}

function* walk(order: CopyOrder, path: string): Generator<Entry> {
  const file = fileAt(order.from, path);
  const stats = unlessRemoved(() => lstatSync(file));
  // A socket, FIFO or device holds no data.
  if (stats === undefined || !(stats.isFile() || stats.isDirectory() || stats.isSymbolicLink())) return;
  const isHollow = order.hollow.some((it) => asBytes(it) === path);
  yield { path, stats, isHollow };
  if (!stats.isDirectory() || isHollow) return;
  for (const name of unlessRemoved(() => readdirSync(file, "latin1")) ?? []) {
    const child = `${path}/${name}`;
    if (order.only?.some((it) => `${asBytes(it)}/`.startsWith(`${child}/`)) ?? true) yield* walk(order, child);
  }
}

/** `linked` has the first copy of each file with several names. */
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

/** The directory's user may remove a file at any moment. */
function unlessRemoved<T>(action: () => T): T | undefined {
  try {
    return action();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    return undefined;
  }
}
