// What is left after `steppe chaos run` is killed with SIGKILL.
import type { ChildProcess } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ClusterStatus } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { steppeIn } from "../support/chaos-command.ts";

const root = mkdtempSync(join(tmpdir(), "steppe-chaos-killed-"));
afterAll(() => removeTreeSync(root));

/** Kills the run as soon as the scenario's last step has created the file `applied`. */
async function killRun(cwd: string, scenario: string, beforeKill?: () => Promise<unknown>): Promise<void> {
  writeFileSync(join(cwd, "scenario.hcl"), `duration = "1h"\n${scenario}`);
  let [run, output] = [undefined as ChildProcess | undefined, ""];
  const ended = steppeIn(cwd, ["chaos", "run", "-report", "out", "scenario.hcl"], (stderr, child) => {
    [run, output] = [child, stderr];
  });
  try {
    await eventually(() => expect(existsSync(join(cwd, "applied")) || output).toBe(true));
    await beforeKill?.();
  } finally {
    run?.kill("SIGKILL");
    await ended;
  }
}

const steps = (...bodies: string[]): string => bodies.map((it) => `step {\nat = "0s"\n${it}\n}\n`).join("");

function isAlive(pid: number): boolean {
  try {
    // An orphan stays a zombie where no init process reaps it.
    return process.kill(pid, 0) && !(existsSync("/proc") && /\) Z /.test(readFileSync(`/proc/${pid}/stat`, "utf8")));
  } catch {
    return false;
  }
}

test("a running cluster undoes the faults of the run, and no others, before the next run gets it", async () => {
  const cwd = mkdtempSync(join(root, "run-"));
  const cluster = (...args: string[]) => steppeIn(cwd, ["cluster", ...args]);
  onTestFinished(async () => void (await cluster("down")));
  expect(await cluster("up", "-regions", "us", "-nats-nodes", "1", "-http-port", "0")).toMatchObject({ code: 0 });
  const { controlUrl } = JSON.parse((await cluster("status", "-json")).stdout);
  // If these faults were undone newest first, the server would wait for a NATS node that is still down.
  const faults = ['do = "kill us/nats-1"', 'do = "kill us/server-1"'];
  const command = 'command = "touch applied"\nundo = "echo $STEPPE_REGION >>undone"';

  await killRun(cwd, steps(...faults, command), () =>
    fetch(`${controlUrl}/v1/operations?observe=false`, { method: "POST", body: "pause us/client-1" }),
  );

  // Until the daemon has seen the connection close, the lock is refused.
  const lock = async () => (await fetch(`${controlUrl}/v1/chaos-lock`, { method: "POST" })).status;
  await eventually(async () => expect(await lock()).toBe(200));
  const status = (await (await fetch(`${controlUrl}/v1/cluster?leaders=false`)).json()) as ClusterStatus;
  expect(status.faults).toMatchObject([{ operation: { kind: "pause" } }]);
  expect(status.regions[0]?.parts.filter(({ state }) => state !== "running")).toMatchObject([{ id: "us/client-1" }]);
  await eventually(() => expect(readFileSync(join(cwd, "undone"), "utf8")).toBe("us\n"));
});

test("a temporary cluster is removed, and a command in progress is ended and undone", async () => {
  const cwd = mkdtempSync(join(root, "run-"));
  const command = 'command = "echo $$ >pid; touch applied; sleep 600"\nundo = "rm applied"';
  const pidIn = (file: string): string => readFileSync(join(cwd, file), "utf8");
  const pids: number[] = [];

  await killRun(
    cwd,
    `cluster {\nregions = ["us"]\nnats_nodes = 0\n}\n${steps('do = "freeze us"', command)}`,
    async () => {
      const recorded = ["server-1", "client-1"].map(
        (it) => JSON.parse(pidIn(`cluster/us/${it}/process.json`)).identity.pid,
      );
      pids.push(Number(pidIn("pid")), ...recorded);
      expect(pids.filter(isAlive)).toHaveLength(3);
    },
  );

  await eventually(() => expect(["applied", "cluster"].filter((it) => existsSync(join(cwd, it)))).toEqual([]));
  await eventually(() => expect(pids.filter(isAlive)).toEqual([]));
});
