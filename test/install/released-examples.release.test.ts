// Users copy the examples, so those of the previous release must pass on this package, as the Git history has them. Catches: a
// change that breaks released programs, and that is hidden by editing the current examples to match.
import { afterAll, beforeAll, expect, test } from "vitest";
import { PREVIOUS } from "../upgrade/releases.ts";
import { INSTALL_TARBALL, Machine } from "./machine.ts";

interface Example {
  /** Below `examples`. */
  readonly directory: string;
  readonly file: string;
  readonly name: string;
  readonly command: string;
  readonly exitCode: number;
}

const VIOLATION = 3;

function run(path: string, program: string, exitCode = 0): Example {
  const [directory = "", file = ""] = path.split("/");
  return { directory, file, name: path, command: `${program} ${file}`, exitCode };
}

/** A user's own test on the unchanged fixture, which passes any flags on to `cluster up`. */
function withAcl(example: Example): Example {
  const command = `sed -i 's/"-servers"/"-acl", &/' ${example.file}; grep -q -e -acl ${example.file}; ${example.command}`;
  return { ...example, name: `${example.name} with -acl`, command };
}

const PYTHON = run("languages/test_failover.py", "pytest -q");
const GO = run("languages/failover_test.go", "go test -count=1 cluster_test.go");

const EXAMPLES: readonly Example[] = [
  run("testing/crash.test.mjs", "node"),
  run("testing/failover.test.ts", "vitest run"),
  run("testing/retry.test.ts", "vitest run"),
  ...[PYTHON, GO].flatMap((it) => [it, withAcl(it)]),
  ...["failover", "partition", "scenario", "singleton", "updates"].map((it) =>
    run(`chaos/${it}.hcl`, "steppe chaos run"),
  ),
  run("redis/scenario.hcl", "steppe chaos run"),
  run("redis/partition.hcl", "steppe chaos run", VIOLATION),
];

const machine = new Machine();

beforeAll(async () => {
  await machine.setUp({ node: 20, npm: 10 });
  await machine.addNatsServer();
  await machine.online(`${INSTALL_TARBALL}\nnpm install --save-dev vitest@4 testcontainers@11 @types/node@20`);
});

afterAll(() => machine.remove());

test.each(EXAMPLES.map((it) => [it.name, it] as const))("%s works", async (_, { directory, command, exitCode }) => {
  // The checkout's programs come last on the PATH: they include pytest and Go, but also another Node and vitest.
  const output = await machine.offline(`export PATH="$PWD/node_modules/.bin:$PATH:$ROOT/node_modules/.bin"
      export GOCACHE="$ROOT/.cache/go-build"
      cd "$(mktemp -d -p .)"
      git -C "$ROOT" archive ${PREVIOUS}:examples/${directory} | tar -x
      set +e; (set -e; ${command}) 2>&1; echo "exit code $?"`);

  expect(output).toMatch(new RegExp(`exit code ${exitCode}\\n$`));
});
