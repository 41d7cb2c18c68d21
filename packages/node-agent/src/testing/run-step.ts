import type { PrestartStep, RunningTask } from "../task/prestart.ts";
import { contextOf } from "./fixtures.ts";

/** Runs the step for a task that sees its secrets at `/secrets`. The messages of its task events go to `events`. */
export function runStep(step: PrestartStep, taskDir: string, events: string[] = []): ReturnType<PrestartStep["run"]> {
  return step.run({
    context: contextOf(taskDir, { env: { NOMAD_SECRETS_DIR: "/secrets" } }),
    recovered: false,
    signal: new AbortController().signal,
    note: (createEvent) => void events.push(createEvent(0).DisplayMessage),
    task: {} as RunningTask,
  });
}
