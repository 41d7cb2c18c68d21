// Makes dist/, or the folder given, which is what npm packs and what images hold: the command as a few joined files of
// plain JavaScript with all they depend on, since finding and reading hundreds took most of its start.
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { rolldown } from "rolldown";
import { buildPage, refuseUsedFolder } from "../packages/ui/build.js";
import { writePackageTypes } from "./package-types.ts";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const dist = resolve(process.argv[2] ?? join(root, "dist"));

if (process.argv[2] === undefined) rmSync(dist, { recursive: true, force: true });
else refuseUsedFolder(dist);
/** Doors of our packages only pass on: who takes one function through them does not load all that is behind. */
const door = new RegExp(`^${RegExp.escape(join(root, "packages"))}/.*/index\\.[jt]s$`);
const bundle = await rolldown({
  input: {
    steppe: join(root, "packages/cli/src/main.ts"),
    testing: join(root, "packages/library/src/index.ts"),
    // The file of a thread or process is named by the code, and lies beside it.
    "embedded-thread": join(root, "packages/log/src/embedded/embedded-thread.ts"),
    "copies-process": join(root, "packages/agent/src/copies-process.ts"),
    "fetch-process": join(root, "packages/client/src/artifacts/fetch-process.ts"),
    "watchdog-process": join(root, "packages/client/src/fence/watchdog-process.ts"),
    "job-file-process": join(root, "packages/job-files/src/job-file-process.ts"),
    "router-process": join(root, "packages/cluster/src/backends/docker/router/router-process.ts"),
    "emulator-process": join(root, "packages/cluster/src/backends/docker/emulator/emulator-process.ts"),
    "emulator-thread": join(root, "packages/cluster/src/network/emulator-thread.ts"),
    "hub-process": join(root, "packages/cluster/src/backends/process/hub/hub-process.ts"),
    "host-socket-thread": join(root, "packages/cluster/src/backends/process/hub/host-socket-thread.ts"),
    "snapshot-process": join(root, "packages/server/src/compaction/snapshot-process.ts"),
    "proxy-thread": join(root, "packages/cluster/src/api-proxy/proxy-thread.ts"),
    "caller-preload": join(root, "packages/cluster/src/backends/process/caller-preload.ts"),
  },
  platform: "node",
  external: [
    // Fastify loads these only for schemas and for `inject`, which the command never uses; each start would parse them.
    "@fastify/ajv-compiler",
    "@fastify/fast-json-stringify-compiler",
    "light-my-request",
    // An optional peer dependency: the library must use the same copy as its user.
    "testcontainers",
  ],
  treeshake: { moduleSideEffects: [{ test: door, sideEffects: false }] },
  plugins: [bareBuiltins()],
});
const joined = await bundle.write({
  dir: dist,
  format: "esm",
  entryFileNames: "[name].js",
  comments: false,
  // One character outside of ASCII, and V8 keeps the whole text with two bytes for each.
  minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
});
const ofPage = await buildPage(join(dist, "ui"));
const modules = joined.output.flatMap(({ moduleIds = [] }) => moduleIds);
writeFileSync(join(dist, "LICENSES"), licencesOf([...modules, ...ofPage]));
if (process.argv[2] === undefined) writePackageTypes(join(dist, "types"));

/**
 * Builtins without the module that Node makes for an `import`: it reads every export, and some of these are made when
 * first read. Those of "node:http" load all of `fetch`. Here only exports that somebody imports are read.
 */
function bareBuiltins() {
  const PREFIX = "\0builtin:";
  return {
    name: "bare-builtins",
    resolveId(id, _importer, { kind }) {
      if (!isBuiltin(id)) return null;
      return kind === "import-statement" ? `${PREFIX}${id}` : { id, external: true };
    },
    load(id) {
      if (!id.startsWith(PREFIX)) return null;
      const name = id.slice(PREFIX.length);
      const exports = Object.getOwnPropertyNames(process.getBuiltinModule(name))
        .filter((key) => /^[a-z_$][\w$]*$/i.test(key) && key !== "default")
        .map((key) => `export const ${key} = /* @__PURE__ */ (() => builtin.${key})();`);
      const lines = [`const builtin = process.getBuiltinModule("${name}");`, "export default builtin;", ...exports];
      return { code: lines.join("\n"), moduleSideEffects: false };
    },
  };
}

/** Of the packages whose files were joined in, each with its name: they want to go with their code. */
function licencesOf(modules) {
  const folders = modules.flatMap((id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id)?.[0] ?? []);
  const texts = [...new Set(folders)].sort().map((folder) => {
    const { name, version, license } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
    const file = readdirSync(folder).find((it) => /^(licen[cs]e|copying)/i.test(it));
    const text = file === undefined ? "" : readFileSync(join(folder, file), "utf8").trim();
    return `${name} ${version}: ${license}\n\n${text}`;
  });
  return `${texts.join(`\n\n${"-".repeat(80)}\n\n`)}\n`;
}
