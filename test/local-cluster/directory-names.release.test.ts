// A directory's name is text, wherever a cluster, its agents or their tasks write it.
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { steppeCommand } from "@steppe/cluster/internal";
import { eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { ODD_NAME } from "../support/odd-name.ts";
import { runSteppe } from "../support/steppe.ts";

const JOB = `job "a/summary" {
  group "g" {
    task "t" {
      driver = "raw_exec"
      identity { env = true }
      config {
        command = "/bin/sh"
        args    = ["-c", "cat local/dir; echo; echo \\"$0\\"; sleep 3600", "\${NOMAD_TASK_DIR}"]
      }
      template {
        data        = "{{ env \\"NOMAD_TASK_DIR\\" }}"
        destination = "\${NOMAD_TASK_DIR}/dir"
      }
    }
  }
}`;

test.each(["-nats-nodes=0", "-workers=1", "-lossy-disks"])("a cluster with %s runs in any directory", async (flag) => {
  const parent = mkdtempSync(join(tmpdir(), "steppe-names-"));
  const [folder, file] = [join(parent, ODD_NAME), join(parent, `${ODD_NAME}.hcl`)];
  onTestFinished(async () => {
    if (existsSync(folder)) await runSteppe(["cluster", "down", "-dir", folder]);
    rmSync(parent, { recursive: true, force: true });
  });
  const env: NodeJS.ProcessEnv = {};
  const steppe = async (...args: string[]) => {
    const { code, output } = await runSteppe(args, env);
    expect(code, output).toBe(0);
    return output;
  };
  await steppe("cluster", "up", "-dir", folder, "-regions=us", "-servers=1", "-http-port=0", flag);
  env.NOMAD_ADDR = /http:\S+/.exec(await steppe("cluster", "status", "-dir", folder))?.[0];
  writeFileSync(file, JOB);
  await steppe("job", "run", "-detach", file);
  await eventually("the task prints its directory", async () => {
    const [rendered, argument] = (await steppe("alloc", "logs", "-job", "a/summary")).split("\n");
    expect(rendered).toContain(folder);
    expect(argument).toBe(rendered);
  });
  // A socket's path has at most 107 bytes, so reach the Task API through a link.
  const script = 'ln -s "$NOMAD_SECRETS_DIR" "$0"; exec "$@" job status -address "unix://$0/api.sock" a/summary';
  const inner = ["sh", "-c", script, `${folder}2`, ...(await steppeCommand())];
  expect(await steppe("alloc", "exec", "-job", "a/summary", ...inner)).toContain("running");
  await steppe("job", "stop", "-detach", "a/summary");
  await steppe("cluster", "down", "-dir", folder);
  expect(existsSync(folder)).toBe(false);
});
