// Writes a release of a drawn job as a job file. Pure.
import { join } from "node:path";
import { ON_FIRST_NODE } from "../job-file.ts";
import { isSidecar, type JobPlan, type Release, type Restart, type TaskPlan, type Texts } from "./plan.ts";

type Lines = readonly (string | false | undefined)[];

/** `folder`: where the tasks write their records. */
export function jobText(job: JobPlan, release: Release, folder: string): string {
  const { dispatch } = job;
  const rules = [updateBlock(release, job), !job.type.startsWith("sys") && rescheduleBlock(job.reschedules)];
  return block(`job "${job.id}"`, [
    `type = "${job.type}"`,
    job.isPinned && ON_FIRST_NODE,
    release.node !== undefined && ON_FIRST_NODE.replace("client-1", `client-${release.node}`),
    job.isPeriodic && block("periodic", ['crons = ["0 0 1 1 * 2099"]']),
    dispatch &&
      block("parameterized", [
        `meta_required = ${list(dispatch.required)}`,
        `meta_optional = ${list(dispatch.optional)}`,
      ]),
    map("meta", job.jobMeta),
    ...(job.rulesIn === "job" ? rules : []),
    block(`group "${job.group}"`, [
      `count = ${release.count}`,
      release.shutdownDelayMs > 0 && `shutdown_delay = "${release.shutdownDelayMs}ms"`,
      block("ephemeral_disk", ["size = 20", job.disk && "sticky = true", job.disk === "migrate" && "migrate = true"]),
      map("meta", job.groupMeta),
      job.ports.length > 0 &&
        block(
          "network",
          job.ports.map((label) => `port "${label}" {}`),
        ),
      release.tags.length > 0 && serviceBlock("of-group", release.tags, job),
      restartBlock(release.restart),
      ...(job.rulesIn === "group" ? rules : []),
      ...release.tasks.map((task, n) => taskBlock(task, n, job, release, folder)),
    ]),
  ]);
}

function taskBlock(task: TaskPlan, n: number, job: JobPlan, release: Release, folder: string): string {
  const { role, failures, behaviour, exitCode } = task;
  const args = [
    join(import.meta.dirname, "task.sh"),
    join(folder, release.name),
    `${failures}`,
    behaviour,
    `${exitCode}`,
    ...task.args,
  ];
  return block(`task "${task.name}"`, [
    'driver = "raw_exec"',
    task.isLeader && "leader = true",
    role !== "main" && block("lifecycle", [`hook = "${role.split(" ")[0]}"`, `sidecar = ${isSidecar(task)}`]),
    block("config", ['command = "/bin/sh"', `args = ${list(args)}`]),
    map("meta", task.meta),
    map("env", task.env),
    task.template && block("template", ['destination = "local/rendered"', `data = "${task.template}"`]),
    task.envFile && block("template", ['destination = "local/env"', "env = true", `data = "${task.envFile}"`]),
    job.dispatch && 'dispatch_payload { file = "payload" }',
    task.tags && serviceBlock(`of-task-${n}`, task.tags, job),
    task.restart && restartBlock(task.restart),
    task.shutdownDelayMs > 0 && `shutdown_delay = "${task.shutdownDelayMs}ms"`,
    task.killSignal && `kill_signal = "${task.killSignal}"`,
    // A job is refused if this exceeds its progress deadline.
    `kill_timeout = "${release.ending === "stuck" ? 3 : 30}s"`,
    block("resources", ["cpu = 20", "memory = 64"]),
    // Spares both systems a process for each task.
    block("logs", ["disabled = true", "max_files = 1", "max_file_size = 1"]),
  ]);
}

function serviceBlock(name: string, tags: readonly string[], { ports: [port] }: JobPlan): string {
  return block("service", [
    `name = "${name}"`,
    'provider = "nomad"',
    port && `port = "${port}"`,
    `tags = ${list(tags)}`,
  ]);
}

function restartBlock({ attempts, delayMs, mode }: Restart): string {
  const interval = mode === "delay" ? "5s" : "1h";
  return block("restart", [
    `attempts = ${attempts}`,
    `delay = "${delayMs}ms"`,
    `interval = "${interval}"`,
    `mode = "${mode}"`,
  ]);
}

function rescheduleBlock(attempts: number): string {
  const delay = ['delay = "5s"', 'delay_function = "constant"', 'interval = "1h"'];
  return block("reschedule", [`attempts = ${attempts}`, "unlimited = false", ...delay]);
}

/** No verdict depends on the machine's speed: each deadline is either out of reach, or can never be met. */
function updateBlock({ update, isBad, ending }: Release, { reschedules }: JobPlan): string | undefined {
  if (update === undefined) return undefined;
  // With no reschedule left, the first verdict fails the deployment, and would race with a progress deadline.
  const stuck = ["1s", "2s", reschedules > 0 ? "3s" : "0s"];
  const [least, healthy, progress] = ending === "stuck" ? stuck : isBad ? ["9m", "10m", "0s"] : ["200ms", "10m", "11m"];
  return block("update", [
    `max_parallel = ${update.maxParallel}`,
    `canary = ${update.canary}`,
    `auto_promote = ${update.autoPromote}`,
    `auto_revert = ${update.autoRevert}`,
    `min_healthy_time = "${least}"`,
    `healthy_deadline = "${healthy}"`,
    `progress_deadline = "${progress}"`,
  ]);
}

/** As an attribute, since a block's keys cannot have dots. */
function map(name: string, texts: Texts): string | false {
  const entries = Object.entries(texts).map(([key, text]) => `"${key}" = "${text}"`);
  return entries.length > 0 && block(`${name} =`, entries);
}

function list(texts: readonly string[]): string {
  return `[${texts.map((text) => `"${text}"`).join(", ")}]`;
}

function block(header: string, lines: Lines): string {
  return `${header} {\n${lines.filter(Boolean).join("\n").replace(/^/gm, "  ")}\n}`;
}
