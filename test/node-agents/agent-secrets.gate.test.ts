// biome-ignore-all lint/suspicious/noTemplateCurlyInString: references as jobs write them, not JavaScript's
// What the tasks of an agent without `-dev` can learn of its environment, configuration, keys and data.
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob, TEST_DRIVERS } from "../support/jobs.ts";
import { type Agent, startAgentWith } from "../support/steppe.ts";

const ENV = { GITHUB_TOKEN: "hunter2", OTEL_EXPORTER_OTLP_HEADERS: "a=hunter2", APP_COLOUR: "blue" };
let folder: string;
let agent: Agent;

function write(path: string, text: string): void {
  mkdirSync(join(folder, path, ".."), { recursive: true });
  writeFileSync(join(folder, path), text, { mode: 0o755 });
}

beforeAll(async () => {
  // Tasks see /usr, and every user may read all that is here.
  folder = join(mkdtempSync("/usr/local/steppe-test-"), "agent");
  write("linked/more.hcl", "# hunter2");
  write("keys/docker.json", "hunter2");
  write("keys/public", "public\n");
  write("keys/below/public", "below\n");
  symlinkSync("public", join(folder, "keys/link"));
  write("data/note", "hunter2");
  write("data/common_plugins/secrets/own", `#!/bin/sh\necho "{\\"result\\": {\\"key\\": \\"$REGION\\"}}"`);
  const config = `# hunter2
    data_dir = "${folder}/data"
    server { enabled = true }
    client {
      enabled = true
      options {
        "env.allowlist"        = "APP_*,OTEL_*"
        "secret.env.allowlist" = "REGION"
        "docker.auth.config"   = "${folder}/keys/docker.json"
      }
    }${TEST_DRIVERS}`;
  write("steppe.d/agent.hcl", config);
  symlinkSync("../linked/more.hcl", join(folder, "steppe.d/more.hcl"));
  agent = await startAgentWith(ENV, "-bind", "127.0.0.1", "-config", join(folder, "steppe.d"));
});
afterAll(async () => {
  await agent?.process.stop();
  rmSync(join(folder, ".."), { recursive: true });
});

async function until(id: string, holds: (allocation: Json) => boolean): Promise<Json> {
  return (await watchUntil(`${agent.http}/v1/job/${id}/allocations`, ([it]) => it && holds(it))).body[0];
}

async function submit(id: string, driver: string, script: string, task: Json = {}): Promise<void> {
  const group = { RestartPolicy: { Attempts: 0 }, ReschedulePolicy: { Attempts: 0, Unlimited: false } };
  const config = { command: "/bin/sh", args: ["-c", script] };
  await call("PUT", `${agent.http}/v1/jobs`, { Job: mockTaskJob(id, { type: "batch", driver, config, task, group }) });
}

async function outputOf(id: string): Promise<string> {
  const { ID, TaskStates } = await until(id, (it) => ["complete", "failed"].includes(it.ClientStatus));
  const query = `task=${Object.keys(TaskStates)[0]}&type=stdout&plain=true`;
  return (await call("GET", `${agent.http}/v1/client/fs/logs/${ID}?${query}`)).text;
}

test.each(["exec", "raw_exec"])("a task of %s gets only the allowed variables of the agent", async (driver) => {
  const EmbeddedTmpl = 'T={{ env "GITHUB_TOKEN" }}{{ env "OTEL_EXPORTER_OTLP_HEADERS" }}{{ env "APP_COLOUR" }}';
  const task = {
    Env: { E: "${GITHUB_TOKEN} ${APP_COLOUR}" },
    Templates: [{ DestPath: "local/env", Envvars: true, EmbeddedTmpl }],
  };
  await submit(driver, driver, "env; cat /proc/$PPID/environ", task);
  const output = await outputOf(driver);
  expect(output.split("\n")).toEqual(expect.arrayContaining(["APP_COLOUR=blue", "T=blue", "E=${GITHUB_TOKEN} blue"]));
  expect(output).not.toContain("hunter2");
});

test("an exec task cannot read the agent's configuration, keys or data, even after they are replaced", async () => {
  const look = `cd ${folder}; grep -rs hunter2 . /.host${folder}; cat keys/link keys/below/public; ls data steppe.d`;
  await submit("look", "exec", `${look}; touch /local/seen; until [ -e /local/go ]; do sleep 0.05; done; ${look}`);
  const { ID, TaskStates } = await until("look", (it) => it.ClientStatus !== "pending");
  const local = join("data/alloc", ID, Object.keys(TaskStates)[0] ?? "", "local");
  await eventually(() => expect(existsSync(join(folder, local, "seen"))).toBe(true));
  for (const path of ["keys/docker.json", "linked/more.hcl", "steppe.d/agent.hcl"]) {
    write(`${path}.new`, "# hunter2");
    renameSync(join(folder, `${path}.new`), join(folder, path));
  }
  write(join(local, "go"), "");
  expect(await outputOf("look")).toBe("public\nbelow\ndata:\n\nsteppe.d:\n".repeat(2));
});

test("a job sets only the allowed variables for a secret plugin, which runs as the agent's user", async () => {
  const secret = (Env: Json) => ({ Secrets: [{ Name: "s", Provider: "own", Path: "db", Env }] });
  await submit("allowed", "raw_exec", "echo $KEY", { ...secret({ REGION: "eu" }), Env: { KEY: "${secret.s.key}" } });
  await submit("refused", "raw_exec", "true", secret({ LD_PRELOAD: "x.so" }));
  expect(await outputOf("allowed")).toBe("eu\n");
  const { TaskStates } = await until("refused", (it) => it.ClientStatus === "failed");
  expect(JSON.stringify(TaskStates)).toContain("may not be given the variable");
});
