import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { readScenario } from "./files.ts";
import { checkForNewCluster } from "./fit.ts";
import { type Plan, planScenario } from "./plan.ts";

async function plan(scenario: string | Buffer, script = ""): Promise<Plan> {
  const folder = mkdtempSync(join(tmpdir(), "steppe-scenario-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "s.hcl"), scenario);
  writeFileSync(join(folder, "write.sh"), script);
  return await planScenario(await readScenario(join(folder, "s.hcl")));
}

const writing = (write: string): string =>
  `workload "w" {\n  model = "set"\n  read = "cat data"\n  write = ${write}\n}\n`;
const CRLF_SCRIPT = "#!/bin/sh\r\necho 1 >> data\r\n";

test.each([
  ["<<EOT\necho a \\\n  >> data\nEOT", "echo a \\\n  >> data\n"],
  ["<<-EOT\n    echo a\n\n    echo b\n  EOT", "echo a\n\necho b\n"],
  ['"printf a\\r\\n"', "printf a\r\n"],
])("the command %j parses the same with CRLF as with LF", async (written, command) => {
  expect((await plan(writing(written).replaceAll("\n", "\r\n"))).workloads[0]?.write).toBe(command);
});

test.each(["latin1", "utf16le"] as const)("a scenario in %s is refused", async (encoding) => {
  const bytes = Buffer.from(writing('"echo é"'), encoding);
  await expect(plan(bytes)).rejects.toThrow("s.hcl is not UTF-8 text; save it as UTF-8");
});

test.each(["./write.sh", "sh write.sh 1", "true && bash -e ./write.sh", ". ./write.sh"])(
  "`%s` is refused if the script has CRLF",
  async (command) => {
    await expect(plan(writing(`"${command}"`), CRLF_SCRIPT)).rejects.toThrow(/s.hcl:1:1: write: .*write.sh .*CRLF/);
    await expect(plan(writing(`"${command}"`), CRLF_SCRIPT.replaceAll("\r", ""))).resolves.toBeDefined();
  },
);

test("a file with CRLF that a command only reads is accepted", async () => {
  await expect(plan(writing('"dos2unix < ./write.sh | sh"'), CRLF_SCRIPT)).resolves.toBeDefined();
});

// In quadratic time, this would take minutes.
test("50,000 steps are read, timed and rehearsed", async () => {
  const pair = 'step {\n  do = "crash eu"\n}\nstep {\n  do = "restart eu"\n}\n';
  const planned = await plan(`duration = "1h"\n${pair.repeat(25_000)}`);
  checkForNewCluster(planned);
  expect(planned.steps.at(-1)?.origin).toMatch(/s.hcl:149999:1$/);
});

test("a scenario of more than 10 MB is refused unparsed", async () => {
  await expect(plan(Buffer.alloc(10_000_001, "#"))).rejects.toThrow(/s\.hcl: a scenario may have at most 10 MB$/);
});
