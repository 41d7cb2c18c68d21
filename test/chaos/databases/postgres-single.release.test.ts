// The examples on one PostgreSQL server: power losses, and isolation levels.
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { checkSavedHistory, readSavedHistory } from "@steppe/chaos";
import { expect, test } from "vitest";
import { steppeIn } from "../../support/chaos-command.ts";
import { EXAMPLES, newFolder, run, violationsOf } from "./example.ts";

const POWER_LOSS = join(EXAMPLES, "postgres/power-loss.hcl");
/** Write skew occurs about once in 40 commits, and on a busy machine a run has only 100. */
const COMMITS_MAX = 1000;

test("PostgreSQL: with its defaults, a power loss loses no commit", async () => {
  const { result, history } = await run(0, POWER_LOSS);
  const lossMs = result.faults[0]?.startMs ?? 0;
  expect(history.filter(({ call, outcome, end = 0 }) => call.value && outcome === "ok" && end < lossMs)).not.toEqual(
    [],
  );
  expect(result.faults[0]?.damage).not.toEqual([]);
});

test.for(["fsync=off", "synchronous_commit=off"])("PostgreSQL: with %s, power-loss loses commits", async (setting) => {
  const { result } = await run(3, "-var", `setting=${setting}`, POWER_LOSS);
  expect(violationsOf(result).orders?.text).toMatch(/acknowledged values? (is|are) missing/);
});

test.for([
  { level: "read committed", isolation: "read-committed", stronger: "snapshot", anomaly: "G-single" },
  { level: "repeatable read", isolation: "snapshot", stronger: "serializable", anomaly: "G2" },
  { level: "serializable", isolation: "serializable", stronger: undefined, anomaly: "" },
] as const)("PostgreSQL: $level is $isolation, not stronger", async ({ level, isolation, stronger, anomaly }) => {
  const folder = newFolder();
  cpSync(join(EXAMPLES, "postgres"), folder, { recursive: true });
  const scenario = readFileSync(join(folder, "isolation.hcl"), "utf8")
    .replace("'repeatable read'", `'${level}'`)
    .replace('"snapshot"', `"${isolation}"`);
  writeFileSync(join(folder, "isolation.hcl"), scenario);

  for (let commits = 0; commits < COMMITS_MAX; ) {
    const out = `out-${commits}`;
    const ran = await steppeIn(folder, ["chaos", "run", "-report", out, "isolation.hcl"]);
    expect(ran.code, ran.stdout).toBe(0);
    if (stronger === undefined) return;

    const { verdict, expectations } = checkSavedHistory(
      await readSavedHistory(join(folder, out, "history.jsonl"), undefined, stronger),
      {},
    );
    const observed = expectations[0]?.observed ?? "";
    if (verdict !== "passed")
      return expect([verdict, observed]).toEqual(["violated", expect.stringContaining(anomaly)]);
    commits += Number.parseInt(observed.replace(",", ""), 10);
  }
  expect.fail(`no ${anomaly} in ${COMMITS_MAX} commits`);
});

test("PostgreSQL: a pass with a command for each transaction is noted as weak evidence", async () => {
  const folder = newFolder();
  cpSync(join(EXAMPLES, "postgres"), folder, { recursive: true });
  const file = join(folder, "isolation.hcl");
  const command = 'transaction = "sh transaction.sh serializable"\nfailure_codes = [9]';
  writeFileSync(file, readFileSync(file, "utf8").replace(/client +=.*/, command));

  const { result } = await run(0, "-duration", "5s", file);

  expect(result.notes).toContainEqual(expect.stringMatching(/weak evidence.*transactions overlapped.*long-lived/));
});
