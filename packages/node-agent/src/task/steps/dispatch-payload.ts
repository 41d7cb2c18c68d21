// Writes the dispatch payload of a parameterized job to a file in the task's directory.
import { dirname, join } from "node:path";
import type { Job, Task } from "@steppe/proto";
import { EscapeError, isInside, writeInside } from "../../inside-dir.ts";
import type { PrestartStep } from "../prestart.ts";

/** `local` is the path of the task's `local/` directory. */
export function dispatchPayloadStep(job: Job, task: Task, local: string): PrestartStep {
  let written = false;
  return {
    name: "dispatch_payload",
    run: async ({ recovered }) => {
      const file = task.DispatchPayload?.File ?? "";
      // As in Nomad, a dispatch without a payload gives an empty file.
      if (!written && !recovered && file !== "" && (job.Dispatched || job.Payload.length > 0)) {
        const path = join(local, file);
        if (!isInside(local, path)) throw new EscapeError(path);
        writeInside(dirname(local), path, job.Payload, { mode: 0o755 });
      }
      written = true;
      return {};
    },
  };
}
