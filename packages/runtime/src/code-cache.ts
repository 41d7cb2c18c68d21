// Runs a bundled program with a cache of the code that it compiled while it started. Node's compile cache has only the
// top level of each module, so every process would compile the thousands of functions of its start again.
import { readFileSync, renameSync, unlink, writeFileSync } from "node:fs";
import { createRequire, flushCompileCache, getCompileCacheDir } from "node:module";
import { basename, dirname, join } from "node:path";
import { cachedDataVersionTag } from "node:v8";
import { Script } from "node:vm";
import { crc32 } from "node:zlib";

interface Chunk {
  readonly exports: object;
  readonly script: Script;
  /** Of V8's version and flags when it was loaded. V8 accepts cached code only under the same ones. */
  readonly tag: number;
  /** How far the process had come that wrote its cache. */
  cached: Stage | undefined;
}

/** A process that has started has compiled more than one that only printed its help, so its cache comes first. */
const STAGES = ["started", "exited"] as const;
type Stage = (typeof STAGES)[number];

/** The chunks import this module by its name, and must get this instance of it. */
const OWN_NAME = "@steppe/runtime/code-cache";
const CHECKSUM_BYTES = 4;
const chunks = new Map<string, Chunk>();

/** Runs a CommonJS chunk. Its name, and those of the chunks that it requires, must contain a hash of their content. */
export function runChunk(file: string): void {
  process.once("exit", () => save("exited"));
  load(file);
}

/** Call it when the process has started, and before it changes V8's flags. A process that is killed writes nothing. */
export function saveCodeCache(): void {
  flushCompileCache();
  save("started");
}

function load(file: string): object {
  const loaded = chunks.get(file);
  if (loaded !== undefined) return loaded.exports;
  const tag = cachedDataVersionTag();
  const cache = readCache(file, tag);
  const source = `(function (exports, require, __filename, __dirname) {${readFileSync(file, "utf8")}\n})`;
  const script = new Script(source, { filename: file, ...(cache && { cachedData: cache.code }) });
  const exports = {};
  chunks.set(file, { exports, script, tag, cached: script.cachedDataRejected ? undefined : cache?.stage });
  const require = (id: string): unknown => {
    if (id === OWN_NAME) return { saveCodeCache };
    return id.startsWith("./") ? load(join(dirname(file), id)) : createRequire(file)(id);
  };
  script.runInThisContext()(exports, require, file, dirname(file));
  return exports;
}

/** Undefined if Node's compile cache is off. */
function cachePath(file: string, tag: number, stage: Stage): string | undefined {
  const folder = getCompileCacheDir();
  return folder && join(folder, `${basename(file)}-${tag}-${stage}`);
}

function readCache(file: string, tag: number): { code: Buffer; stage: Stage } | undefined {
  for (const stage of STAGES) {
    const path = cachePath(file, tag, stage);
    if (path === undefined) return undefined;
    try {
      const bytes = readFileSync(path);
      const code = bytes.subarray(0, -CHECKSUM_BYTES);
      // V8 would run damaged code.
      if (crc32(code) === bytes.readUInt32LE(code.length)) return { code, stage };
    } catch {
      // There is none yet.
    }
  }
  return undefined;
}

function save(stage: Stage): void {
  for (const [file, chunk] of chunks) {
    const path = cachePath(file, chunk.tag, stage);
    const isCached = chunk.cached === "started" || chunk.cached === stage;
    if (path === undefined || isCached || chunk.tag !== cachedDataVersionTag()) continue;
    chunk.cached = stage;
    // Processes often start together, and the first one may have written it meanwhile.
    if (readCache(file, chunk.tag)?.stage === stage && !chunk.script.cachedDataRejected) continue;
    const unfinished = `${path}.${process.pid}`;
    try {
      const code = chunk.script.createCachedData();
      const checksum = Buffer.alloc(CHECKSUM_BYTES);
      checksum.writeUInt32LE(crc32(code));
      writeFileSync(unfinished, Buffer.concat([code, checksum]), { mode: 0o600 });
      renameSync(unfinished, path);
    } catch {
      // The directory is full or read-only, and the program works without a cache.
      unlink(unfinished, () => undefined);
      return;
    }
  }
}
