// The package as people get it: installed in an empty folder by the Node and npm of this machine, which may be old
// ones.
import { execFile } from "node:child_process";
import { mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, "../..");
/** Longer than npm takes to bring all that a build needs, on a busy machine. */
const TIMEOUT_MS = 900_000;

let folder: string;
let env: NodeJS.ProcessEnv;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "steppe-install-"));
  const PATH = (process.env.PATH ?? "").split(delimiter).filter((it) => !it.includes("node_modules"));
  // Nothing of the npm that runs this test, and no Node that an earlier call brought.
  const own = Object.entries(process.env).filter(([name]) => !/^(npm_|NODE|VITEST)/i.test(name));
  env = { ...Object.fromEntries(own), PATH: PATH.join(delimiter), XDG_CACHE_HOME: join(folder, "cache") };
  const { stdout } = await run("node", ["--version"], { env });
  process.stdout.write(`   this machine's own Node: ${stdout}`);
});

afterAll(() => rm(folder, { recursive: true, force: true }));

async function project(name: string): Promise<string> {
  const empty = join(folder, name);
  await mkdir(empty);
  await writeFile(join(empty, "package.json"), "{}");
  return empty;
}

async function demo(cwd: string): Promise<string> {
  const { stdout } = await run("npx", ["steppe", "demo"], { cwd, env });
  return stdout;
}

test(
  "packed and installed from the file: steppe demo tells its story, steppe/testing is there with its types",
  async () => {
    const cwd = await project("from-file");
    await run("npm", ["pack", "--pack-destination", cwd], { cwd: ROOT, env });
    const [file = ""] = (await readdir(cwd)).filter((name) => name.endsWith(".tgz"));
    await run("npm", ["install", file], { cwd, env });
    // Nothing but the package itself.
    expect((await readdir(join(cwd, "node_modules"))).filter((name) => !name.startsWith("."))).toEqual(["steppe"]);
    expect(await demo(cwd)).toContain("eu/server-2 has both jobs: hello (running), hello-again (running).");

    const code = `import { Cluster } from "steppe/testing";
const cluster: Cluster = await Cluster.start({ regions: ["us"], servers: 1 });
const { status } = await cluster.region("us").request("GET", "/v1/jobs");
await cluster.close();
console.log(status);
`;
    await writeFile(join(cwd, "use.mts"), code);
    await writeFile(join(cwd, "use.mjs"), code.replace(": Cluster", ""));
    const options = [
      "--noEmit",
      "--strict",
      "--module",
      "nodenext",
      "--target",
      "es2024",
      "--lib",
      "es2024,esnext.disposable",
    ];
    const types = ["--types", "node", "--typeRoots", join(ROOT, "node_modules/@types")];
    await run(join(ROOT, "node_modules/.bin/tsc"), [...options, ...types, "use.mts"], { cwd });
    expect((await run("node", ["use.mjs"], { cwd, env })).stdout).toBe("200\n");
  },
  TIMEOUT_MS,
);

test(
  "installed from a git address: steppe demo tells its story",
  async () => {
    const cwd = await project("from-git");
    await run("npm", ["install", `git+file://${ROOT}`], { cwd, env });
    expect(await demo(cwd)).toContain("eu/server-2 has both jobs: hello (running), hello-again (running).");
  },
  TIMEOUT_MS,
);
