// Real files and real build commands. The deploy only records what it finds.
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { processStart } from "@steppe/runtime/process-stat";
import { describe, expect, type TestContext, test } from "vitest";
import { checkWatchFlags } from "./flags.ts";
import { type Rounds, runRounds } from "./rounds.ts";
import { WatchedFiles } from "./watched-files.ts";

function folderFor({ onTestFinished }: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), "steppe-rounds-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = (name: string) => join(folder, name);
  const read = (name: string) => (existsSync(path(name)) ? readFileSync(path(name), "utf8") : "");
  const save = (name: string, text: string) => {
    mkdirSync(dirname(path(name)), { recursive: true });
    writeFileSync(path(name), text);
  };
  return { folder, path, read, save };
}

/** Watches `src`, whose file `app` is what a deploy finds. The build runs in the directory above. */
function start(context: TestContext, { build, ...changes }: Partial<Rounds> = {}) {
  const files = folderFor(context);
  files.save("src/app", "1");
  const [said, deployed]: [string[], string[]] = [[], []];
  const stop = new AbortController();
  const say = (text: string) => void said.push(text);
  const deploy = async () => void deployed.push(files.read("src/app"));
  const rounds = { paths: [files.path("src")], ignored: [], deploy, say, warn: say, ...changes };
  const ended = runRounds({ ...rounds, build: build && `cd ${files.folder}; ${build}` }, stop.signal);
  const end = () => {
    stop.abort();
    return ended;
  };
  context.onTestFinished(end);
  const untilDeployed = (...texts: string[]) => eventually(() => expect(deployed).toEqual(texts));
  return { ...files, said, deployed, end, untilDeployed };
}

describe.concurrent("rounds", () => {
  test("follow a save by rename, a burst, and a directory that is created anew", async (context) => {
    const { path, save, untilDeployed } = start(context);
    await untilDeployed("1");
    save("src/app.tmp", "2");
    renameSync(path("src/app.tmp"), path("src/app"));
    await untilDeployed("1", "2");
    for (const text of ["3", "4", "5"]) save("src/app", text);
    await untilDeployed("1", "2", "5");
    rmSync(path("src"), { recursive: true });
    save("src/app", "6");
    await untilDeployed("1", "2", "5", "6");
    appendFileSync(path("src/app"), "7");
    await untilDeployed("1", "2", "5", "6", "67");
    rmSync(path("src"), { recursive: true });
    await untilDeployed("1", "2", "5", "6", "67", "");
    save("src/app", "8");
    await untilDeployed("1", "2", "5", "6", "67", "", "8");
  });

  test("a failed build deploys nothing, and the next save builds again", async (context) => {
    const { said, save, untilDeployed } = start(context, { build: "grep -q 2 src/app || exit 3" });
    await eventually(() => expect(said).toContain("The build failed with exit code 3"));
    save("src/app", "2");
    await untilDeployed("2");
  });

  test("a save ends a build that hangs, however often, and so does the end of the loop", async (context) => {
    const build = "grep -q hang src/app || exit 0; sleep 1000 & echo $! >pid-$(cat src/app); wait";
    const { read, save, end, untilDeployed } = start(context, { build });
    await untilDeployed("1");
    const names = ["hang1", "hang2", "hang3", "hang4"];
    for (const name of names) {
      save("src/app", name);
      await eventually(() => expect(read(`pid-${name}`)).toMatch(/\n/));
    }
    await end();
    for (const name of names) await eventually(() => expect(processStart(Number(read(`pid-${name}`)))).toBeUndefined());
  });

  test("a save ends the first build too", async (context) => {
    const { read, save, untilDeployed } = start(context, {
      build: "grep -q 2 src/app || { echo >hangs; sleep 1000; }",
    });
    await eventually(() => expect(read("hangs")).toBe("\n"));
    save("src/app", "2");
    await untilDeployed("2");
  });

  test("a save ends a deploy that is stuck", async (context) => {
    const signals: AbortSignal[] = [];
    const deploy = (signal: AbortSignal) =>
      new Promise<void>((_, reject) => {
        signals.push(signal);
        signal.addEventListener("abort", () => reject(signal.reason));
      });
    const { save, said } = start(context, { deploy });
    await eventually(() => expect(signals).toHaveLength(1));
    save("src/app", "2");
    await eventually(() => expect(signals.map((it) => it.aborted)).toEqual([true, false]));
    expect(said).toEqual([expect.stringMatching(/app" changed$/)]);
  });

  test.for([
    ["one file", "echo $$ >src/out"],
    ["a file long before its end", "echo $$ >src/out; sleep 0.1"],
    ["a new name each time", "echo >src/out-$$"],
  ])("a build that writes %s into a watched directory deploys once for each save", async ([, build], context) => {
    const { said, save, untilDeployed } = start(context, { build });
    await untilDeployed("1");
    expect(said.join()).toMatch(/Ignoring ".*out.*" during builds/);
    save("src/app", "2");
    await untilDeployed("1", "2");
  });
});

test("only changes of files that a user may have saved are reported", async (context) => {
  const { path, save } = folderFor(context);
  save("src/app", "");
  save("elsewhere/linked", "");
  symlinkSync(path("elsewhere/linked"), path("src/link"));
  symlinkSync(path("src"), path("src/cycle"));
  const reported: string[] = [];
  const changed = (paths: readonly string[]) =>
    void reported.push(...paths.map((it) => it.replace(/.*rounds-\w+./, "")));
  const files = new WatchedFiles(["*.log", `${path("src/dist")}/`], { changed, warn: expect.unreachable });
  context.onTestFinished(() => files.close());
  for (const name of ["src", "src/.env", "not/yet/there"]) files.add(path(name));

  const skipped = [".git/index", "node_modules/a/b.js", ".app.swp", "app~", "#app#", "a/b.log", "dist/app", "../other"];
  for (const name of skipped) save(`src/${name}`, "x");
  expect(files.check()).toBe(false);

  for (const [name, as = name] of [["src/.env"], ["not/yet/there/a"], ["elsewhere/linked", "src/link"], ["src/a/c"]]) {
    save(name as string, "x");
    await eventually(() => expect(reported).toEqual([as]));
    reported.length = 0;
  }
});

test.each([
  [{ watch: true, detach: true }, "-detach cannot be used with -watch"],
  [{ watch: true, "check-index": 0 }, "-check-index cannot be used with -watch"],
  [{ watch: false, "watch-path": [], build: "make" }, "-build requires -watch"],
  [{ watch: false, "watch-path": ["src"] }, "-watch-path requires -watch"],
])("%j is refused", (flags, message) => {
  expect(() => checkWatchFlags(flags)).toThrow(message);
});
