// Brings a bare clone to where it runs: npm dependencies, generated code, nats-server. Plain
// JavaScript without dependencies, so that any Node from 20 on can run it. Does only what is
// missing or stale, so every other script may call it first. Installs no system package.
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const stamps = join(root, "node_modules/.steppe");
/** npm puts this folder first on the `PATH` of all that it runs. */
const binaries = join(root, "node_modules/.bin");
const NODE = "node_modules/.bin/node";

if (process.platform === "win32") fail("Windows is not supported. Run `wsl --install`, and clone Steppe inside WSL 2.");

step("npm dependencies", ["package.json", "package-lock.json", ...workspaces()], installDependencies, NODE);

step(
  "generated code",
  [
    "buf.yaml",
    "buf.gen.yaml",
    "scripts/generate.js",
    "packages/proto/src/wire.ts",
    "packages/proto/src/own.ts",
    ...files("proto", ".proto"),
  ],
  () => {
    run(join(root, NODE), [join(root, "scripts/generate.js")]);
  },
  "packages/proto/gen/index.js",
);

step(
  "web UI",
  ["package-lock.json", "packages/ui/build.js", ...[".html", ".svg", ".css", ".ts", ".tsx"].flatMap(pageFiles)],
  () => {
    run(join(root, NODE), [join(root, "packages/ui/build.js")]);
  },
  "packages/ui/dist/index.html",
);

if (!process.argv.includes("--without-nats")) fetchNewestNats();

/** Runs `work` unless the inputs are those it last ran with. */
function step(name, inputs, work, output) {
  const hash = createHash("sha256");
  for (const input of inputs) hash.update(input).update(readFileSync(join(root, input)));
  const digest = hash.digest("hex");
  const stamp = join(stamps, name.replaceAll(" ", "-"));
  const done = existsSync(stamp) && readFileSync(stamp, "utf8") === digest;
  if (done && (output === undefined || existsSync(join(root, output)))) return;
  say(`${name} …`);
  const begun = Date.now();
  work();
  mkdirSync(stamps, { recursive: true });
  writeFileSync(stamp, digest);
  say(`${name}: ready after ${((Date.now() - begun) / 1000).toFixed(1)} s`);
}

function installDependencies() {
  // Not `npm ci`: the lock file was made where the registry has no packages for other platforms, and
  // `ci` refuses to add what is missing there. Scripts would run on the pinned Node, which may not start here.
  run("npm", ["install", "--no-save", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"]);
  // npm's own link is unreliable: the packages of all platforms claim it, and may remove it when they are skipped.
  const link = join(root, NODE);
  rmSync(link, { force: true });
  const pinned = pinnedNode();
  symlinkSync(pinned === undefined ? findNode() : relative(binaries, pinned), link);
}

/** This platform's, if it starts. Slim images lack libatomic, and Alpine lacks glibc. */
function pinnedNode() {
  const { optionalDependencies } = JSON.parse(readFileSync(join(root, "packages/runtime/package.json"), "utf8"));
  return Object.keys(optionalDependencies)
    .map((name) => join(root, "node_modules", name, "bin/node"))
    .find((program) => spawnSync(program, ["--version"]).status === 0);
}

function findNode() {
  const path = run("sh", ["bin/find-node.sh"], { stdio: ["ignore", "pipe", "inherit"], encoding: "utf8" }).trim();
  say(`no pinned Node runs on this system, so this checkout uses ${path}`);
  return realpathSync(path);
}

/**
 * Tests run on a current nats-server. Debian's stable releases have an old one, so this fetches the package of the
 * testing suite and unpacks its binary for this clone alone: nothing is installed, and no root is needed. Tried once;
 * where it fails, the installed one is used.
 */
function fetchNewestNats() {
  const target = join(binaries, "nats-server");
  const tried = join(stamps, "nats-server");
  if (existsSync(target) || existsSync(tried) || !has("apt-get") || !has("dpkg-deb")) return;
  say("downloading nats-server from Debian's testing suite …");
  writeFileSync(tried, "");
  const folder = mkdtempSync(join(tmpdir(), "steppe-setup-"));
  try {
    output(join(root, "scripts/unpack-debian.sh"), [folder, "nats-server"]);
    const binary = join(folder, "usr/sbin/nats-server");
    const version = output(binary, ["--version"]);
    copyFileSync(binary, `${target}.new`);
    renameSync(`${target}.new`, target);
    say(version);
  } catch (error) {
    say(
      `could not download nats-server, so clusters will use an installed one or download their own: ${error.message}`,
    );
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function workspaces() {
  return readdirSync(join(root, "packages"))
    .map((name) => `packages/${name}/package.json`)
    .filter((file) => existsSync(join(root, file)));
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

function has(command) {
  const path = [binaries, process.env.PATH, "/usr/sbin", "/usr/local/sbin"].join(delimiter);
  return (
    spawnSync("sh", ["-c", `command -v ${command}`], { stdio: "ignore", env: { ...process.env, PATH: path } })
      .status === 0
  );
}

/** Output goes to stderr: stdout belongs to the caller, such as `npm pack` or `bin/steppe`. */
function run(command, args, options = {}) {
  const result = spawnSync(command, args, { cwd: root, stdio: ["ignore", 2, 2], ...options });
  if (result.error !== undefined) fail(`${command}: ${result.error.message}`);
  if (result.status !== 0) fail(`${command} ${args.join(" ")} failed (exit ${result.status})`);
  return result.stdout;
}

/** What the command says. Throws with its complaint when it fails. */
function output(command, args) {
  const { error, status, stdout, stderr } = spawnSync(command, args, { encoding: "utf8" });
  if (error !== undefined) throw error;
  if (status !== 0) throw new Error(stderr.trim() || `${command} failed (exit ${status})`);
  return stdout.trim();
}

function say(text) {
  process.stderr.write(`setup: ${text}\n`);
}

function fail(text) {
  say(text);
  process.exit(1);
}
