// A search and its report, on real processes.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { SearchResult } from "../../../packages/chaos/src/schema/search-result.ts";
import { steppeIn } from "../../support/chaos-command.ts";
import { newFolder } from "../databases/example.ts";

/** Longer than the stall that counts as starvation. */
const STALL_MS = 1_500;

/** scenario.hcl with short faults and a short recovery timeout, to save time. */
const SCENARIO = `${readFileSync(join(import.meta.dirname, "scenario.hcl"), "utf8")
  .replace("pair.nomad.hcl", join(import.meta.dirname, "pair.nomad.hcl"))
  .replace('model   = "set"', `$&\n dir = "${import.meta.dirname}"\n recovery_timeout = "2s"`)}
step {
  at  = "1s"
  do  = "partition eu"
  for = "2s"
}
step {
  at  = "5m"
  do  = "crash us"
  for = "2s"
}`;

test("a search repeats a starved trial alone, stops at an early violation, and explains the lost values", async () => {
  const folder = newFolder();
  writeFileSync(join(folder, "pair.hcl"), SCENARIO);
  const flags = ["-parallel", "2", "-shrink-for", "0s", "-replays", "0", "-json", "-report", "out"];
  let hasStalled = false;
  const { code, stdout, stderr } = await steppeIn(
    folder,
    ["chaos", "search", ...flags, "pair.hcl"],
    (progress, child) => {
      // The second trial starts once the first has finished its warm-up.
      if (hasStalled || !progress.includes("trial 2:")) return;
      hasStalled = child.kill("SIGSTOP");
      setTimeout(() => child.kill("SIGCONT"), STALL_MS);
    },
  );

  expect(code, stderr).toBe(3);
  const { trials, finding, result }: SearchResult = JSON.parse(stdout);
  expect(trials).toMatchObject([{ number: 1, repeated: expect.stringContaining("the machine was starved") }]);
  expect(finding?.shrunk).toEqual(["partition eu -at 1s -for 2s"]);
  expect(result?.tasks?.map(({ machine, changes }) => `${machine} ${changes[0]?.kind}`)).toEqual([
    "eu/client-1 start",
    "us/client-1 start",
  ]);
  const [write] = result?.expectations[0]?.violations[0]?.witness ?? [];
  const [value] = /r\w+v\d+/.exec(write?.text ?? "") ?? [];
  const page = readFileSync(join(folder, "out/index.html"), "utf8");
  expect(page).toMatch(new RegExp(`client-1 member \\w+</span><span>dropped [^<]*${value}\\b[^<]*for &#60;`));
  // Values that an instance acknowledged in the same millisecond share a line.
  expect(page).toMatch(new RegExp(`Lost values.*${write?.instance} [^\\n]* ${value}\\b`, "s"));
});
