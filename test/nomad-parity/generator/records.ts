// Reads what the tasks of an allocation recorded through task.sh.
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Json } from "../../support/api.ts";
import type { JobPlan, Release, TaskPlan } from "./plan.ts";

export interface LogLine {
  readonly ms: number;
  /** `start`, `signal NAME` or `exit CODE`. */
  readonly text: string;
}

export class Records {
  /** As the API gives it. */
  readonly allocation: Json;
  readonly release: Release;
  readonly #folder: string;

  /**
   * Undefined until a task has started. The directory identifies the release, because an in-place update changes
   * `JobVersion`.
   */
  static of(allocation: Json, job: JobPlan, folder: string): Records | undefined {
    const release = job.releases.find(({ name }) => existsSync(join(folder, name, allocation.ID)));
    return release && new Records(allocation, release, join(folder, release.name, allocation.ID));
  }

  private constructor(allocation: Json, release: Release, folder: string) {
    this.allocation = allocation;
    this.release = release;
    this.#folder = folder;
  }

  read(
    { name }: TaskPlan,
    kind: "log" | "args" | "env" | "rendered" | "payload" | "disk" | "again",
  ): string | undefined {
    const file = join(this.#folder, `${name}.${kind}`);
    return existsSync(file) ? readFileSync(file, "utf8") : undefined;
  }

  log(task: TaskPlan): LogLine[] {
    const lines = this.read(task, "log")?.matchAll(/^(\d+) (.*)\n/gm) ?? [];
    return [...lines].map(([, ms, text = ""]) => ({ ms: Number(ms), text }));
  }

  state({ name }: TaskPlan): Json {
    return this.allocation.TaskStates?.[name];
  }

  /** Whether nothing more happens by itself: every task has used up its failures, and the servers know it. */
  get isSteady(): boolean {
    const { tasks } = this.release;
    const isHeldUp = tasks.some(({ role, behaviour }) => role === "prestart" && behaviour !== "brief");
    const started = tasks.filter(({ role }) => (isHeldUp ? role.startsWith("prestart") : role !== "poststop"));
    return started.every((task) => {
      const { State, Restarts } = this.state(task) ?? {};
      const starts = this.log(task).filter(({ text }) => text === "start").length;
      return (
        starts > task.failures &&
        Restarts >= task.failures &&
        State === (task.behaviour === "brief" ? "dead" : "running")
      );
    });
  }

  /** Whether a task has had its kill signal. */
  get isSignalled(): boolean {
    return this.release.tasks.some((task) => this.log(task).some(({ text }) => text.startsWith("signal")));
  }

  get isSignalledAgain(): boolean {
    return this.release.tasks.some((task) => this.read(task, "again") !== undefined);
  }

  /** While it is held, no task exits on its kill signal. Returns the function that ends the hold. */
  hold(): () => void {
    const file = join(this.#folder, "hold");
    writeFileSync(file, "");
    return () => rmSync(file);
  }

  cue(): void {
    writeFileSync(join(this.#folder, "cue"), "");
  }
}
