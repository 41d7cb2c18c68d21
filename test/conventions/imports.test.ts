// The import graph of the packages. Type imports count: a reader has to follow them too.
import { globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";

const ROOT = join(import.meta.dirname, "../..");
const FOR_TESTS = /\.test\.ts$|\/testing\/|\/internal\.ts$/;
const MAY_HAVE_CYCLES = ["state", "scheduler", "log", "sim"];
/** Static, bare and dynamic imports. */
const IMPORT = /(?:^(?:import|export) [^;"]*?from |^import |\bimport\()"([^"]+)"/gm;

interface Import {
  readonly from: string;
  /** A file's path, or a package's name. */
  readonly to: string;
}

const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");

const imports = globSync("packages/*/{src,gen}/**/*.{ts,tsx,js}", { cwd: ROOT })
  .filter((path) => !FOR_TESTS.test(path))
  .flatMap(importsOf);
const packages = globSync("packages/*/package.json", { cwd: ROOT }).map(dirname);

function importsOf(from: string): Import[] {
  return [...read(from).matchAll(IMPORT)].map(([, specifier = ""]) => ({ from, to: targetOf(from, specifier) }));
}

function targetOf(from: string, specifier: string): string {
  if (specifier.startsWith(".")) return join(dirname(from), specifier);
  return specifier.split("/", specifier.startsWith("@") ? 2 : 1).join("/");
}

/** Everything that `start` leads to, each with the shortest chain of imports. */
function chainsFrom<T extends Import>(start: string, edges: readonly T[]): Map<string, readonly T[]> {
  const outgoing = Map.groupBy(edges, ({ from }) => from);
  const chains = new Map(outgoing.get(start)?.map((edge) => [edge.to, [edge]]));
  for (const [node, chain] of chains) {
    for (const edge of outgoing.get(node) ?? []) if (!chains.has(edge.to)) chains.set(edge.to, [...chain, edge]);
  }
  return chains;
}

/** An import counts between the siblings that hold its two files: `a/b/c.ts -> a/d.ts` is `a/b -> a/d.ts`. */
function folderCycles(files: readonly Import[]): string[][] {
  const edges = files.map(({ from, to }) => {
    const depth = 1 + from.split("/").findIndex((name, i) => name !== to.split("/")[i]);
    const sibling = (path: string): string => path.split("/", depth).join("/");
    return { from: sibling(from), to: sibling(to), text: `${from} -> ${to}` };
  });
  const folders = new Set(edges.map(({ from }) => from).filter((path) => !/\.\w+$/.test(path)));
  return [...folders]
    .map((folder) => (chainsFrom(folder, edges).get(folder) ?? []).map(({ text }) => text))
    .filter((cycle) => cycle.length > 0);
}

test("a cycle through a folder is found even when its files form none", () => {
  const files = [
    { from: "a/b/x.ts", to: "a/y.ts" },
    { from: "a/y.ts", to: "a/b/z.ts" },
  ];
  expect(folderCycles(files)).toEqual([["a/b/x.ts -> a/y.ts", "a/y.ts -> a/b/z.ts"]]);
});

test("no folder is part of an import cycle", () => {
  const checked = imports.filter(
    ({ from, to }) => to.includes("/src/") && !MAY_HAVE_CYCLES.some((name) => from.startsWith(`packages/${name}/`)),
  );
  expect(folderCycles(checked)).toEqual([]);
});

test("no file of checkers, cluster or chaos is part of an import cycle", () => {
  const edges = imports.filter(({ from }) => /^packages\/(checkers|cluster|chaos)\//.test(from));
  const cycles = [...new Set(edges.map(({ from }) => from))].flatMap((file) => chainsFrom(file, edges).get(file) ?? []);
  expect(edges.length).toBeGreaterThan(100);
  expect(cycles).toEqual([]);
});

test("the command reads job files without the server", () => {
  // Other packages count as a whole, whichever of their files is imported.
  const edges = imports.map(({ from, to }) => ({
    from: from.replace(/^packages\/(?!cli\/)([^/]+).*/, "@steppe/$1"),
    to,
  }));
  const chains = chainsFrom("packages/cli/src/commands/job/submit.ts", edges);
  expect(chains.has("@steppe/jobspec")).toBe(true);
  expect(["server", "api", "federation", "agent"].flatMap((name) => chains.get(`@steppe/${name}`) ?? [])).toEqual([]);
});

test.each(packages)("%s depends on exactly the packages that its source imports", (folder) => {
  const { name, dependencies, peerDependencies } = JSON.parse(read(`${folder}/package.json`));
  const targets = imports.filter(({ from }) => from.startsWith(`${folder}/`)).map(({ to }) => to);
  const imported = targets.filter((to) => to !== name && !/^node:|^packages\/|\.json$/.test(to));
  expect(new Set(Object.keys({ ...dependencies, ...peerDependencies }))).toEqual(new Set(imported));
});
