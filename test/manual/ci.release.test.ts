// docs/testing/ci.md and its examples. They need pytest, Go and actionlint.
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { parse } from "yaml";
import { follow, readPage } from "./page.ts";
import { ROOT, Terminal } from "./terminal.ts";

const GO = { GOCACHE: join(ROOT, ".cache/go-build") };
const WORKFLOW = "examples/github-actions/failover.yml";
const LANGUAGES = [
  { command: "pytest -q", file: "test_failover.py" },
  { command: "go test -count=1 .", file: "failover_test.go" },
];

interface Workflow {
  readonly env: Record<string, string>;
  readonly jobs: { readonly chaos: { readonly steps: { run?: string; uses?: string; with?: { path?: string } }[] } };
}

async function inExample(file: string, edit: (text: string) => string): Promise<Terminal> {
  const terminal = await Terminal.open(GO);
  await terminal.run("cp -R node_modules/steppe/examples/languages shop && cd shop");
  terminal.save(`shop/${file}`, edit(readPage(`examples/languages/${file}`)));
  return terminal;
}

// Go takes minutes to compile its standard library on a busy machine. Later commands find the result in the cache.
beforeAll(() => {
  const options = { cwd: join(ROOT, "examples/languages"), env: { ...process.env, ...GO } };
  execFileSync("go", ["test", "-run", "no test", "."], options);
});

test("the commands of docs/testing/ci.md print what the page shows", async () => {
  await follow(readPage("docs/testing/ci.md"), await Terminal.open(GO));
});

test.each(LANGUAGES)("$command passes under a partition, with access control", async ({ command, file }) => {
  const terminal = await inExample(file, (text) =>
    text.replace('"-servers"', '"-network", "-acl", "-servers"').replace('"crash eu"', '"partition eu"'),
  );

  expect(await terminal.run(command)).toMatch(/^(1 passed|ok ).*\n$/m);
  await terminal.exit();
});

test.each(LANGUAGES)("$command fails with the reason, and keeps the logs", async ({ command, file }) => {
  const terminal = await inExample(file, (text) => text.replace('"crash eu"', '"crash mars"'));
  const output = await terminal.run(command);

  expect(output).toMatch(/400.*mars.*\[exit 1\]/s);
  const [, logs = ""] = /The cluster's logs are in (\/.+)/.exec(output) ?? [];
  expect(readFileSync(join(logs, "eu/server-1.log"), "utf8")).toContain("agent started");
  await terminal.exit();
});

test("the workflow passes actionlint, and its shell steps leave the report that it uploads", async () => {
  const { env, jobs }: Workflow = parse(readPage(WORKFLOW));
  const terminal = await Terminal.open({ ...env, npm_config_offline: "true", npm_config_update_notifier: "false" });
  expect(await terminal.run(`actionlint node_modules/steppe/${WORKFLOW}`)).toBe("");
  // The test must not change the machine's kernel settings.
  terminal.save("stand-ins/sudo", '#!/bin/sh\necho "$@" >> sudo.log', 0o755);
  const repository = `tar -czhf steppe.tgz -C node_modules steppe && rm -r node_modules && echo {} > package.json &&
    npm install --silent --package-lock-only ./steppe.tgz && PATH="$PWD/stand-ins:$PATH"`;
  expect(await terminal.run(repository)).toBe("");

  for (const script of jobs.chaos.steps.flatMap(({ run }) => run ?? [])) {
    terminal.save("step.sh", script);
    expect(await terminal.run("bash -e step.sh")).not.toContain("[exit");
  }

  const uploaded = jobs.chaos.steps.find(({ uses }) => uses?.includes("upload-artifact"))?.with?.path ?? "";
  expect(["index.html", "junit.xml"].filter((name) => !existsSync(join(terminal.cwd, uploaded, name)))).toEqual([]);
  expect(terminal.logs()).toContain("sysctl kernel.apparmor_restrict_unprivileged_userns=0");
  await terminal.exit();
});
