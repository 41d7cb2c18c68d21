// Makes dist/, or the folder given, which is what npm packs and what images hold: the command as a few joined files of
// plain JavaScript with all they depend on, since finding and reading hundreds took most of its start.
import { globSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { rolldown } from "rolldown";
import { minifySync } from "rolldown/utils";
import { buildPage, refuseUsedFolder } from "../packages/ui/build.js";
import { lazyImports } from "./lib/lazy-imports.ts";
import { writePackageTypes } from "./lib/package-types.ts";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const dist = resolve(process.argv[2] ?? join(root, "dist"));

if (process.argv[2] === undefined) rmSync(dist, { recursive: true, force: true });
else refuseUsedFolder(dist);
/** Doors of our packages only pass on: who takes one function through them does not load all that is behind. */
const door = new RegExp(`^${RegExp.escape(join(root, "packages"))}/.*/index\\.[jt]s$`);
/** These run through `code-cache.ts`, because their start takes long. V8 can cache all that a script compiled, but not a module. */
const CACHED_PROGRAMS = {
  steppe: "packages/cli/src/main.ts",
  "copies-process": "packages/agent/src/copies-process.ts",
};
const LAZY_IMPORTS = {
  // Few job files call the functions that need these.
  modules: ["@steppe/model/regexp", "bcryptjs", "tinyglobby", "yaml"],
  importers: /\/packages\/(cli|jobspec)\/src\//,
  // It requires TLS and zlib, whatever the connection.
  builtinsOf: ["ws"],
};
/**
 * Each chunk takes time to load, however small, and the bundler would give most of these modules one of their own. Earlier
 * groups come first, and a group includes what its modules import.
 */
const SHARED_CHUNKS = [
  { name: "builtins", test: /^\0lazy:(node:|$)/ },
  group("basics", [
    "cli/src/{command,command-line,flag,output/print}.ts",
    "model/src/{errors,time,text/utf8}.ts",
    "runtime/src/unreadable.ts",
    "proto/gen/own.js",
  ]),
  group("api-calls", ["cli/src/{api/connection,api/find,api/queue,output/formatted,shared-flags}.ts"]),
  group("job-reports", ["cli/src/{api/deploy,output/allocations,output/diff,output/jobs}.ts"]),
  group("hcl", ["jobspec/src/hcl/{encoding,parse}.ts"]),
];
const MODULES = {
  client: "packages/library/src/client.ts",
  testing: "packages/library/src/index.ts",
  vitest: "packages/library/src/vitest.ts",
  // The file of a thread or process is named by the code, and lies beside it.
  "embedded-thread": "packages/log/src/embedded/embedded-thread.ts",
  "fetch-process": "packages/node-agent/src/artifacts/fetch-process.ts",
  "watchdog-process": "packages/node-agent/src/fence/watchdog-process.ts",
  "job-file-process": "packages/jobspec/src/files/job-file-process.ts",
  "router-process": "packages/cluster/src/backends/docker/router/router-process.ts",
  "emulator-process": "packages/cluster/src/backends/docker/emulator/emulator-process.ts",
  "emulator-thread": "packages/cluster/src/network/emulator-thread.ts",
  "disk-process": "packages/cluster/src/backends/docker/disks/disk-process.ts",
  "copy-process": "packages/cluster/src/backends/docker/compose/copy-process.ts",
  "disk-thread": "packages/cluster/src/disks/disk-thread.ts",
  "hub-process": "packages/cluster/src/backends/process/hub/hub-process.ts",
  "host-socket-thread": "packages/cluster/src/backends/process/hub/host-socket-thread.ts",
  "snapshot-process": "packages/server/src/compaction/snapshot-process.ts",
  "proxy-thread": "packages/cluster/src/api-proxy/proxy-thread.ts",
  "task-thread": "packages/cluster/src/tasks/task-thread.ts",
  "caller-preload": "packages/cluster/src/backends/process/caller-preload.ts",
};

const AS_SCRIPTS = { format: "cjs", strict: true, dynamicImportInCjs: false };
const [scripts, esModules, [loader]] = await Promise.all([
  bundle(
    CACHED_PROGRAMS,
    { external: ["@steppe/runtime/code-cache"], plugins: [lazyImports(LAZY_IMPORTS)] },
    {
      ...AS_SCRIPTS,
      entryFileNames: "[name]-[hash].cjs",
      chunkFileNames: "[name]-[hash].cjs",
      codeSplitting: { groups: SHARED_CHUNKS },
    },
  ),
  bundle(MODULES, { plugins: [bareBuiltins()] }, { format: "esm", entryFileNames: "[name].js" }),
  bundle({ steppe: "packages/runtime/src/code-cache.ts" }, {}, { ...AS_SCRIPTS, entryFileNames: "[name].cjs" }),
]);
// Node starts soonest with one file that is a script. So each program begins with the loader, and NAME.js only passes on.
for (const name of Object.keys(CACHED_PROGRAMS)) {
  const { fileName } = scripts.find((it) => it.isEntry && it.name === name);
  writeFileSync(join(dist, `${name}.cjs`), `${loader.code}runChunk(\`\${__dirname}/${fileName}\`);\n`);
  const require = 'process.getBuiltinModule("node:module").createRequire(import.meta.url)';
  writeFileSync(join(dist, `${name}.js`), `${require}("./${name}.cjs");\n`);
}
// A page can load the client without a bundler. The names stay, for stack traces.
for (const { fileName, code, moduleIds = [] } of esModules) {
  if (!moduleIds.includes(join(root, "packages/api-client/src/client.ts"))) continue;
  const keepNames = { function: true, class: true };
  const options = { module: true, compress: { keepNames }, mangle: { keepNames }, codegen: { asciiOnly: true } };
  writeFileSync(join(dist, fileName), minifySync(fileName, code, options).code);
}
const ofPage = await buildPage(join(dist, "ui"));
const modules = [...scripts, ...esModules].flatMap(({ moduleIds = [] }) => moduleIds);
writeFileSync(join(dist, "LICENSES"), licencesOf([...modules, ...ofPage]));
if (process.argv[2] === undefined) writePackageTypes(join(dist, "types"));

function group(name, patterns) {
  const files = new Set(globSync(patterns, { cwd: join(root, "packages") }).map((it) => join(root, "packages", it)));
  return { name, test: (id) => files.has(id) };
}

/** Resolves with the chunks that it wrote. */
async function bundle(entries, { external = [], plugins = [] }, output) {
  const build = await rolldown({
    input: Object.fromEntries(Object.entries(entries).map(([name, file]) => [name, join(root, file)])),
    platform: "node",
    // Paths in the chunks, and so their names, must not depend on where it is called: an image has a code cache for those names.
    cwd: root,
    external: [
      // Fastify loads these only for schemas and for `inject`, which the command never uses; each start would parse them.
      "@fastify/ajv-compiler",
      "@fastify/fast-json-stringify-compiler",
      "light-my-request",
      // grpc-js loads this only for its channelz service and its load reports, which Steppe does not offer.
      "@grpc/proto-loader",
      // Optional peer dependencies: the library must use the same copy as its user.
      "testcontainers",
      "vitest",
      ...external,
    ],
    treeshake: { moduleSideEffects: [{ test: door, sideEffects: false }] },
    plugins: [...plugins, withoutFetch()],
  });
  const written = await build.write({
    ...output,
    dir: dist,
    comments: false,
    // One character outside of ASCII, and V8 keeps the whole text with two bytes for each.
    minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
  });
  return written.output;
}

/** This library asks whether its WebAssembly, which is inline, is a download. The question alone loads all of `fetch`. */
function withoutFetch() {
  return {
    name: "without-fetch",
    transform: {
      filter: { id: /\/node_modules\/highwayhasher\// },
      handler: (code) => code.replace(/typeof (Request|Response) === ["']function["']/g, "false"),
    },
  };
}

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
