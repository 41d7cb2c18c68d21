// Unpacks archives into a scratch directory, enforcing the limits on size and file count while it reads.
import { spawn } from "node:child_process";
import { chmodSync, createReadStream, createWriteStream, mkdirSync, symlinkSync } from "node:fs";
import { dirname, isAbsolute, join } from "node:path";
import { PassThrough, type Readable, Transform } from "node:stream";
import { pipeline } from "node:stream/promises";
import { createGunzip, createZstdDecompress } from "node:zlib";
import { readBody } from "@steppe/runtime/http-reply";
import { checkSpawn } from "@steppe/runtime/spawn";
import { Unpack } from "tar";
import { type Entry, openPromise } from "yauzl";
import type { ArtifactLimits } from "../config.ts";
import { entriesBelow } from "./place.ts";
import type { ArchiveKind } from "./source.ts";

/** The mode bits to keep: setuid, setgid and the sticky bit are dropped. */
const MODE = 0o777;

/** `name` is the name of the output file if the archive is a single compressed file, such as `a.gz`. */
export async function unpack(
  archive: string,
  { packed, compressed }: ArchiveKind,
  folder: string,
  name: string,
  limits: ArtifactLimits,
): Promise<void> {
  const counter = new LimitCounter(limits);
  if (packed === "zip") return unzip(archive, folder, counter);
  const modes = new Map<string, number>();
  const end = packed === "tar" ? untar(folder, counter, modes) : createWriteStream(join(folder, name), { flags: "wx" });
  const bounded = new Transform({
    transform: (data: Buffer, _, done) => done(counter.problem(data.length), data),
  });
  await pipeline(decompressed(createReadStream(archive), compressed), bounded, end);
  counter.add(0, 0);
  // Restores the mode bits that the umask cleared, because a task that runs as another user may need write access. The
  // walk follows no symlinks.
  for (const entry of entriesBelow(folder)) {
    const path = join(entry.parentPath, entry.name);
    const mode = modes.get(path);
    if (mode !== undefined && !entry.isSymbolicLink()) chmodSync(path, entry.isDirectory() ? mode | 0o700 : mode);
  }
}

/** Counts the unpacked bytes and files against the limits. */
class LimitCounter {
  readonly #limits: ArtifactLimits;
  #bytes = 0;
  #files = 0;
  #failure: Error | null = null;

  constructor(limits: ArtifactLimits) {
    this.#limits = limits;
  }

  /** Records an error for `problem` to return from now on. The first error wins. */
  fail(error: Error): void {
    this.#failure ??= error;
  }

  problem(bytes: number, files = 0): Error | null {
    const { unpackedBytesMax, filesMax } = this.#limits;
    this.#bytes += bytes;
    this.#files += files;
    if (this.#failure !== null) return this.#failure;
    if (this.#files > filesMax)
      return new Error(
        `the archive contains more than ${filesMax} files (client.artifact.decompression_file_count_limit)`,
      );
    return this.#bytes > unpackedBytesMax
      ? new Error(`the archive unpacks to more than ${unpackedBytesMax} bytes`)
      : null;
  }

  add(bytes: number, files: number): void {
    const problem = this.problem(bytes, files);
    if (problem !== null) throw problem;
  }
}

/** Adds the mode of each file and directory to `modes`, by path. */
function untar(folder: string, counter: LimitCounter, modes: Map<string, number>): NodeJS.WritableStream {
  const unpack = new Unpack({
    cwd: folder,
    preserveOwner: false,
    // The input is already decompressed. The library's limit on the compression ratio would reject legitimate files,
    // such as a log full of zeros.
    gzip: false,
    brotli: false,
    zstd: false,
    onReadEntry: (entry) => {
      entry.mode = (entry.mode ?? 0o644) & MODE;
      if (!entry.linkpath) modes.set(join(folder, entry.path, "."), entry.mode);
      const problem = counter.problem(0, 1);
      if (problem !== null) counter.fail(problem);
      // The library would make an absolute symlink relative, and so change its target.
      const isLink = entry.type === "SymbolicLink" && isAbsolute(entry.linkpath ?? "");
      if (isLink) counter.fail(new Error(`artifact contains a link to a path outside it: ${entry.path}`));
    },
    onwarn: (code, message) => {
      // TAR_ENTRY_INFO is harmless, such as a stripped leading slash. Any other warning means a skipped file.
      if (code !== "TAR_ENTRY_INFO") counter.fail(new Error(String(message)));
    },
  });
  return unpack as unknown as NodeJS.WritableStream;
}

function decompressed(input: Readable, compressed: ArchiveKind["compressed"]): Readable {
  switch (compressed) {
    case undefined:
      return input;
    case "gz":
      return input.pipe(createGunzip());
    case "zst":
      return input.pipe(createZstdDecompress());
    case "bz2":
      return throughTool(input, "bzip2");
    case "xz":
      return throughTool(input, "xz");
  }
}

/** Decompresses with an external program, for the formats that Node does not support. */
function throughTool(input: Readable, tool: "bzip2" | "xz"): Readable {
  const child = checkSpawn(spawn(tool, ["-dc"], { stdio: ["pipe", "pipe", "ignore"] }));
  // The output ends only once the exit code is known, because nothing else reveals a truncated file.
  const output = child.stdout.pipe(new PassThrough(), { end: false });
  const fail = (error: NodeJS.ErrnoException) =>
    output.destroy(error.code === "ENOENT" ? new Error(`${tool} is not installed on this node`) : error);
  child.once("error", fail);
  child.once("close", (code) => {
    if (code === 0) output.end();
    else fail(new Error(`${tool} failed to decompress the file`));
  });
  // The tool may exit before it has read all its input. Its exit code reports that failure.
  child.stdin.on("error", () => undefined);
  input.once("error", fail);
  input.pipe(child.stdin);
  return output;
}

async function unzip(archive: string, folder: string, counter: LimitCounter): Promise<void> {
  const zip = await openPromise(archive);
  const links: (readonly [path: string, target: string])[] = [];
  for await (const entry of zip.eachEntry()) {
    // The library has already rejected names that are absolute or contain `..`.
    const path = join(folder, entry.fileName);
    counter.add(0, 1);
    if (entry.fileName.endsWith("/")) {
      mkdirSync(path, { recursive: true });
      continue;
    }
    mkdirSync(dirname(path), { recursive: true });
    if (isLink(entry)) {
      links.push([path, String(await readBody(await zip.openReadStreamPromise(entry), LINK_BYTES_MAX))]);
      continue;
    }
    const bounded = new Transform({
      transform: (data: Buffer, _, done) => done(counter.problem(data.length), data),
    });
    await pipeline(await zip.openReadStreamPromise(entry), bounded, createWriteStream(path, { flags: "wx" }));
    chmodSync(path, modeOf(entry));
  }
  // Symlinks are created last, when all directories exist, so that nothing is written through a symlink.
  for (const [path, target] of links) symlinkSync(target, path);
}

const LINK_BYTES_MAX = 4096;
const FILE_KIND = 0o170000;
const LINK = 0o120000;

const DOS_READ_ONLY = 1;

/** An archive from Windows has no Unix modes, only a read-only flag. */
function modeOf({ externalFileAttributes }: Entry): number {
  return (externalFileAttributes >>> 16) & MODE || (externalFileAttributes & DOS_READ_ONLY ? 0o444 : 0o666);
}

function isLink({ externalFileAttributes }: Entry): boolean {
  return ((externalFileAttributes >>> 16) & FILE_KIND) === LINK;
}
