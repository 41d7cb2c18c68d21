// House rules that no linter knows: which package may see which, and what pure code may not touch.
import { readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { rolldown } from "rolldown";
import { expect, test } from "vitest";

const ROOT = join(dirname(fileURLToPath(import.meta.url)), "../..");

const BASE = ["proto", "model", "concurrency"];
const REPLICA = [...BASE, "state", "log", "server"];
const CORE = [...REPLICA, "scheduler", "rpc"];

/** What the product code of each package may import. `runtime` makes real clocks: only those who wire may have it. */
const MAY_SEE: Readonly<Record<string, readonly string[]>> = {
  proto: [],
  "api-client": ["proto"],
  model: ["proto"],
  concurrency: ["model"],
  runtime: ["model"],
  jobspec: [...BASE, "runtime"],
  access: ["model", "jobspec"],
  state: BASE,
  scheduler: ["proto", "model", "state"],
  log: BASE,
  "log-repair": [...BASE, "state", "log", "runtime"],
  rpc: BASE,
  "node-agent": [...BASE, "jobspec", "template"],
  server: [...REPLICA, "rpc", "log-repair", "runtime", "access"],
  "managed-nats": [...REPLICA, "rpc", "log-repair", "runtime"],
  machines: [...BASE, "rpc"],
  worker: [...REPLICA, "scheduler"],
  federation: [...CORE, "access"],
  leader: [...CORE, "federation"],
  // Of `machines`, only types and `join-token`: the rest loads SQLite.
  api: [...CORE, "access", "federation", "leader", "machines"],
  http: [...BASE, "jobspec", "log-repair", "server", "federation", "api"],
  agent: [
    ...CORE,
    "runtime",
    "jobspec",
    "access",
    "node-agent",
    "log-repair",
    "managed-nats",
    "machines",
    "worker",
    "federation",
    "leader",
    "api",
    "http",
    "api-client",
  ],
  // Of `cluster`, only types and the table of operations: it runs in a browser.
  ui: ["model", "cluster", "api-client"],
  template: ["model"],
  checkers: [],
  cluster: ["model", "concurrency", "api-client", "checkers"],
  chaos: ["model", "concurrency", "jobspec", "api-client", "checkers", "cluster"],
  library: ["api-client", "cluster", "chaos"],
  cli: [
    "machines",
    "rpc",
    "proto",
    "model",
    "template",
    "jobspec",
    "log-repair",
    "server",
    "agent",
    "cluster",
    "chaos",
    "api-client",
  ],
  // Drives them all; none of them may see it.
  sim: [...CORE, "runtime", "node-agent", "log-repair", "worker", "federation", "agent", "checkers"],
};

/** Every package may import these, since they have no clock in them. */
const RUNTIME_DOORS_FOR_ALL: readonly string[] = [
  "/remove-tree",
  "/process-stat",
  "/nats-binary",
  "/user-folders",
  "/heap",
  "/code-cache",
  "/unless-missing",
  "/unreadable",
  "/atomic-write",
  "/http-reply",
  "/http-request",
  "/spawn",
  "/owner",
  "/certificates",
];

const PURE_PACKAGES = ["model", "state", "scheduler", "jobspec", "access", "checkers"];
/** Gives the parser a clock, random bytes and a process of its own. */
const JOB_FILES = "packages/jobspec/src/files/";
/** Its predicate may start a cluster. */
const MAY_AWAIT = "packages/checkers/src/shrink.ts";
const PURE_FILES = ["decide.ts", "queue.ts", "route.ts", "state-machine.ts"];

/** Each with what to use in its place. */
const IMPURE: readonly (readonly [pattern: RegExp, instead: string])[] = [
  // Only the two conversions that read neither the clock nor the machine's time zone.
  [/\bDate\b(?!\.parse\(`[^`]*Z`\)|\(\w[^()]*\)\.toISOString\(\))/, "a time passed in"],
  [/\bMath\.random\b/, "a Random passed in"],
  [/\bcrypto\b/, "a Random passed in"],
  [/\bset(Timeout|Interval|Immediate)\b/, "a Clock passed in, outside pure code"],
  [/\bperformance\b/, "a Clock passed in"],
  [/\bprocess\./, "options passed in"],
  [/from "node:/, "nothing of Node in pure code"],
  [/\bawait\b/, "a synchronous function; the loop around it awaits"],
];

const DRAWERS = /(^|\/)(utils?|helpers?|misc|common|types)\.ts$/;

interface Source {
  readonly path: string;
  readonly package: string;
  readonly text: string;
  readonly isTest: boolean;
}

const sources = readdirSync(join(ROOT, "packages")).flatMap((name) =>
  filesUnder(join(ROOT, "packages", name)).map((file): Source => {
    const path = relative(ROOT, file);
    const isTest = /\.test\.ts$|\/testing\/|\/bench\/|^packages\/sim\//.test(path);
    return { path, package: name, text: readFileSync(file, "utf8"), isTest };
  }),
);

function filesUnder(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    if (entry.name === "node_modules" || entry.name === "gen") return [];
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return filesUnder(path);
    return path.endsWith(".ts") ? [path] : [];
  });
}

/** Source without comments and string contents: rules are about code. */
function codeOf(text: string): string {
  return text
    .replace(/\/\*[\s\S]*?\*\//g, "")
    .replace(/(^|\s)\/\/.*$/gm, "")
    .replace(/`(?:[^`\\$]|\\.|\$(?!\{))*`/g, "``")
    .replace(/(?<!from )"(?:[^"\\\n]|\\.)*"/g, '""');
}

test("imports between packages point one way", () => {
  const wrong = sources
    .filter((source) => !source.isTest)
    .flatMap((source) =>
      [...source.text.matchAll(/from "@steppe\/([\w-]+)([^"]*)"/g)]
        .filter(([, , door]) => !RUNTIME_DOORS_FOR_ALL.includes(door ?? ""))
        .filter(([, target]) => target !== source.package && !MAY_SEE[source.package]?.includes(target ?? ""))
        .map(([, target]) => `${source.path} imports @steppe/${target}`),
    );
  expect(wrong).toEqual([]);
});

test("imports between packages use only their public entry points", () => {
  const doors =
    /^(|\/schema|\/descriptors|\/wire|\/own|\/docs|\/public|\/version|\/lower-priority|\/reader|\/functions|\/sprig|\/invariants|\/nats|\/remove-tree|\/operations|\/testing|\/api|\/jobs|\/time|\/files|\/certificates|\/nats-node|\/process-stat|\/nats-binary|\/user-folders|\/grow|\/heap|\/code-cache|\/command|\/did-you-mean|\/regexp|\/unreadable|\/address|\/atomic-write|\/http-reply|\/http-request|\/spawn|\/owner|\/text|\/arithmetic|\/set-up|\/join-token|\/unless-missing)$/;
  const wrong = sources.flatMap((source) =>
    [...source.text.matchAll(/from "@steppe\/([\w-]+)([^"]*)"/g)]
      .filter(([, , rest]) => !doors.test(rest ?? "") && !(source.isTest && rest === "/internal"))
      .map(([text]) => `${source.path}: ${text}`),
  );
  expect(wrong).toEqual([]);
});

test("pure code touches no clock, no randomness, no timers, nothing of Node, and awaits nothing", () => {
  const wrong = sources
    .filter((source) => !source.isTest && !source.path.startsWith(JOB_FILES))
    .filter((source) => PURE_PACKAGES.includes(source.package) || PURE_FILES.includes(basename(source.path)))
    .flatMap((source) => {
      const code = codeOf(source.path === MAY_AWAIT ? source.text.replaceAll("await ", "") : source.text);
      return IMPURE.filter(([pattern]) => pattern.test(code)).map(
        ([pattern, instead]) => `${source.path} has ${pattern.source}: use ${instead}`,
      );
    });
  expect(wrong).toEqual([]);
});

test("the library's code and the checkers use no built-in that Node 20 lacks", async () => {
  const newer = new RegExp(
    [
      String.raw`(?<!\.)\.(?:groupBy|withResolvers|fromAsync|toCryptoKey|matchesGlob|toBase64|toHex)\(`,
      String.raw`\.(?:union|intersection|difference|isSubsetOf|isSupersetOf|isDisjointFrom)\(`,
      String.raw`\.(?:keys|values|entries)\(\)\.`,
      String.raw`\b(?:RegExp\.escape|Promise\.try|Iterator\.|Error\.isError|globSync|\w*DisposableStack)`,
    ].join("|"),
  );
  await using build = await rolldown({
    input: ["library/src/client.ts", "library/src/index.ts", "library/src/vitest.ts", "checkers/src/index.ts"].map(
      (path) => join(ROOT, "packages", path),
    ),
    external: /^(?![./]|@steppe\/)/,
    treeshake: { moduleSideEffects: false },
    logLevel: "silent",
  });
  const { output } = await build.generate();
  const modules = output.flatMap((it) => (it.type === "chunk" ? Object.entries(it.modules) : []));

  expect(modules.map(([path]) => relative(ROOT, path))).toContain("packages/runtime/src/certificates/authority.ts");
  expect(modules.filter(([, { code }]) => newer.test(code ?? "")).map(([path]) => path)).toEqual([]);
});

test("file names say what is inside", () => {
  expect(sources.map(({ path }) => path).filter((path) => DRAWERS.test(path))).toEqual([]);
});

test("no literal is spread into another literal", () => {
  const packed = /\.\.\.(?:\{|\[[^[\]]*\]\s*[,\])])/;
  expect(sources.filter(({ text }) => packed.test(codeOf(text))).map(({ path }) => path)).toEqual([]);
});

test("tests are neither switched off nor empty", () => {
  const off = /\b(?:it|test|describe)\.(?:skip|only|todo)\b|expect\(true\)/;
  const tests = sources.filter(({ path }) => path.endsWith(".test.ts"));
  expect(tests.filter(({ text }) => off.test(text)).map(({ path }) => path)).toEqual([]);
});

test("each thread and child process has an entry point in the bundle", () => {
  const build = readFileSync(join(ROOT, "scripts/build.js"), "utf8");
  const named = /new URL\(`\.\/([\w-]+)\.\$\{extension\}`/g;
  const begun = sources.flatMap(({ path, text }) =>
    [...text.matchAll(named)].map(([, file]) => `${dirname(path)}/${file}.ts`),
  );
  expect(begun.length).toBeGreaterThan(2);
  expect(begun.filter((path) => !build.includes(`"${path}"`))).toEqual([]);
});
