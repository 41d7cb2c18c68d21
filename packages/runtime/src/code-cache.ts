// Runs a bundled program with a cache of the code that it has compiled. Node's compile cache has only the top level of
// each module, so every process would compile the thousands of functions of its start again.
//
// V8 compiles a function when it is first called, so each use of a program compiles other ones. A chunk's cache names the
// uses that it has seen, and the first process with another use adds its functions.
//
// V8 can cache functions for a script, but not for an ES module. So the chunks are CommonJS, and the CLI's code can
// have no top-level `await`. The cache costs 4 to 6 MB in each agent.
import { readFileSync, renameSync, unlink, writeFileSync } from "node:fs";
import { flushCompileCache, getCompileCacheDir } from "node:module";
import { basename, dirname } from "node:path";
import { cachedDataVersionTag } from "node:v8";
import { Script } from "node:vm";
import { crc32 } from "node:zlib";

interface Chunk {
  readonly exports: object;
  readonly script: Script;
  /** Of V8's version and flags when it was loaded. V8 accepts cached code only under the same ones. */
  readonly tag: number;
  /** Those whose functions its cache has. */
  readonly uses: string[];
}

interface Cache {
  readonly code: Buffer;
  readonly uses: string[];
}

/** The chunks import this module by its name, and must get this instance of it. */
const OWN_NAME = "@steppe/runtime/code-cache";
const CHECKSUM_BYTES = 4;
const STARTED = "started";
const chunks = new Map<string, Chunk>();
let hasStarted = false;

/** Runs a CommonJS chunk. Its name, and those of the chunks that it requires, must contain a hash of their content. */
export function runChunk(file: string): void {
  process.once("exit", () => save("exited", ({ uses }) => uses.length === 0));
  load(file);
}

/** Call it when the process has started, and before it changes V8's flags. A process that is killed writes nothing. */
export function saveCodeCache(): void {
  flushCompileCache();
  save(STARTED);
  hasStarted = true;
}

/** Call it when a command has done its work. `use` is one line, is stored, and must have few possible values. */
export function saveCodeCacheFor(use: string): void {
  // V8 has long since dropped the code of the start.
  if (!hasStarted) save(use);
}

function load(file: string): object {
  const loaded = chunks.get(file);
  if (loaded !== undefined) return loaded.exports;
  const tag = cachedDataVersionTag();
  const cache = readCache(file, tag);
  const source = `(function (exports, require, __filename, __dirname) {${readFileSync(file, "utf8")}\n})`;
  const script = new Script(source, { filename: file, ...(cache && { cachedData: cache.code }) });
  const exports = {};
  chunks.set(file, { exports, script, tag, uses: script.cachedDataRejected ? [] : (cache?.uses ?? []) });
  const folder = dirname(file);
  const require = (id: string): unknown => {
    if (id === OWN_NAME) return { saveCodeCache, saveCodeCacheFor };
    if (id.startsWith("./")) return load(`${folder}${id.slice(1)}`);
    return process.getBuiltinModule(id) ?? process.getBuiltinModule("node:module").createRequire(file)(id);
  };
  script.runInThisContext()(exports, require, file, folder);
  return exports;
}

/** Undefined if Node's compile cache is off. */
function cachePath(file: string, tag: number): string | undefined {
  const folder = getCompileCacheDir();
  return folder && `${folder}/${basename(file)}-${tag}`;
}

/** A line with the uses, the code, and a checksum of both. */
function encodeCache({ code, uses }: Cache): Buffer {
  const head = Buffer.from(`${uses.join("\t")}\n`);
  const checksum = Buffer.alloc(CHECKSUM_BYTES);
  checksum.writeUInt32LE(crc32(code, crc32(head)));
  return Buffer.concat([head, code, checksum]);
}

function decodeCache(bytes: Buffer): Cache | undefined {
  const content = bytes.subarray(0, -CHECKSUM_BYTES);
  const end = content.indexOf("\n");
  // V8 would run damaged code.
  if (end === -1 || crc32(content) !== bytes.readUInt32LE(content.length)) return undefined;
  return { code: content.subarray(end + 1), uses: content.toString("utf8", 0, end).split("\t") };
}

function readCache(file: string, tag: number): Cache | undefined {
  const path = cachePath(file, tag);
  try {
    return path === undefined ? undefined : decodeCache(readFileSync(path));
  } catch {
    // There is none yet.
    return undefined;
  }
}

function save(use: string, isDue = ({ uses }: Chunk): boolean => !uses.includes(use)): void {
  for (const [file, chunk] of chunks) {
    if (!isDue(chunk) || chunk.tag !== cachedDataVersionTag()) continue;
    const path = cachePath(file, chunk.tag);
    if (path === undefined) return;
    const known = [...chunk.uses];
    chunk.uses.push(use);
    // Processes often start together. What another has added meanwhile would be lost.
    const hasGrown = readCache(file, chunk.tag)?.uses.some((it) => it !== "exited" && !known.includes(it));
    if (hasGrown && !chunk.script.cachedDataRejected) continue;
    const unfinished = `${path}.${process.pid}`;
    try {
      const cache = { code: chunk.script.createCachedData(), uses: chunk.uses };
      writeFileSync(unfinished, encodeCache(cache), { mode: 0o600 });
      renameSync(unfinished, path);
    } catch {
      // The directory is full or read-only, and the program works without a cache.
      unlink(unfinished, () => undefined);
      return;
    }
  }
}
