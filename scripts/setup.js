// Brings a bare clone to where it runs: npm dependencies, generated code, nats-server. Plain
// JavaScript without dependencies, so that any Node from 20 on can run it. Does only what is
// missing or stale, so every other script may call it first. Installs no system package.
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { addNativePackages, linkPinnedNode, missingNativePackages, NODE, NPM_INSTALL } from "./lib/pinned-node.js";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const stamps = join(root, "node_modules/.steppe");

if (process.platform === "win32") fail("Windows is not supported. Run `wsl --install`, and clone Steppe inside WSL 2.");

step(
  "npm dependencies",
  ["package.json", "package-lock.json", ...workspaces()],
  installDependencies,
  () => exists(NODE) && missingNativePackages().length === 0,
);

step(
  "generated code",
  [
    "buf.yaml",
    "buf.gen.yaml",
    "scripts/generate.js",
    "scripts/lib/proto-docs.js",
    "packages/proto/src/wire.ts",
    "packages/proto/src/own.ts",
    ...files("proto", ".proto"),
  ],
  () => {
    run(join(root, NODE), [join(root, "scripts/generate.js")]);
  },
  () => exists("packages/proto/gen/index.js"),
);

step(
  "client types",
  [
    "scripts/generate-client.ts",
    "packages/proto/gen/docs.js",
    "packages/proto/gen/schema.js",
    ...["api", "http", "model"].flatMap(sourceFiles),
  ],
  () => {
    run(join(root, NODE), [join(root, "scripts/generate-client.ts")]);
  },
  () => exists("packages/api-client/gen/methods.ts"),
);

step(
  "web UI",
  [
    "package-lock.json",
    "packages/ui/build.js",
    "packages/api-client/gen/methods.ts",
    ...sourceFiles("api-client"),
    ...[".html", ".svg", ".css", ".ts", ".tsx"].flatMap(pageFiles),
  ],
  () => {
    run(join(root, NODE), [join(root, "packages/ui/build.js")]);
  },
  () => exists("packages/ui/dist/index.html"),
);

// Tried once for each tested version. Where it fails, clusters try again by themselves.
if (!process.argv.includes("--without-nats")) {
  step("nats-server", ["packages/runtime/src/nats-binary/release.ts"], () => {
    run(join(root, NODE), ["scripts/lib/setup-nats.ts", join(root, "node_modules/.bin/nats-server")]);
  });
}

/** Runs `work` unless the inputs are those it last ran with, and the output is still there. */
function step(name, inputs, work, hasOutput = () => true) {
  const hash = createHash("sha256");
  for (const input of inputs) hash.update(input).update(readFileSync(join(root, input)));
  const digest = hash.digest("hex");
  const stamp = join(stamps, name.replaceAll(" ", "-"));
  const done = existsSync(stamp) && readFileSync(stamp, "utf8") === digest;
  if (done && hasOutput()) return;
  say(`${name} …`);
  const begun = Date.now();
  work();
  mkdirSync(stamps, { recursive: true });
  writeFileSync(stamp, digest);
  say(`${name}: ready after ${((Date.now() - begun) / 1000).toFixed(1)} s`);
}

function installDependencies() {
  run("npm", NPM_INSTALL);
  if (!linkPinnedNode()) linkOtherNode();
  const missing = addNativePackages();
  if (missing.length > 0) fail(`npm did not install ${missing.join(", ")}. Check npm's registry, and try again.`);
}

function linkOtherNode() {
  // First, because npm's link would be the `node` on the PATH.
  rmSync(join(root, NODE), { force: true });
  const path = run("sh", ["bin/find-node.sh"], { stdio: ["ignore", "pipe", "inherit"], encoding: "utf8" }).trim();
  say(`no pinned Node runs on this system, so this checkout uses ${path}`);
  symlinkSync(realpathSync(path), join(root, NODE));
}

function workspaces() {
  return readdirSync(join(root, "packages"))
    .map((name) => `packages/${name}/package.json`)
    .filter(exists);
}

function exists(path) {
  return existsSync(join(root, path));
}

function sourceFiles(name) {
  return files(`packages/${name}/src`, ".ts").filter((path) => !path.endsWith(".test.ts"));
}

function pageFiles(ending) {
  return ["packages/ui/src", "packages/ui/public"]
    .flatMap((folder) => files(folder, ending))
    .concat(ending === ".html" ? ["packages/ui/index.html", "packages/ui/terminal.html"] : []);
}

function files(folder, ending) {
  return readdirSync(join(root, folder))
    .sort()
    .flatMap((name) => {
      const path = `${folder}/${name}`;
      if (statSync(join(root, path)).isDirectory()) return files(path, ending);
      return name.endsWith(ending) ? [path] : [];
    });
}

/** Output goes to stderr: stdout belongs to the caller, such as `npm pack` or `bin/steppe`. */
function run(command, args, options = {}) {
  const result = spawnSync(command, args, { cwd: root, stdio: ["ignore", 2, 2], ...options });
  if (result.error !== undefined) fail(`${command}: ${result.error.message}`);
  if (result.status !== 0) fail(`${command} ${args.join(" ")} failed (exit ${result.status})`);
  return result.stdout;
}

function say(text) {
  process.stderr.write(`setup: ${text}\n`);
}

function fail(text) {
  say(text);
  process.exit(1);
}
