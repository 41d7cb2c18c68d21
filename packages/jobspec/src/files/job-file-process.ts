/** The process that reads job files for `JobFileReader`, one for each message. It ends when its agent does. */
import { writeFile } from "node:fs/promises";
import { createContext, Script } from "node:vm";
import { SteppeError } from "@steppe/model";
import { createClock, createRandom } from "@steppe/runtime";
import type { JobFile } from "./job-file-reader.ts";
import { createParseJob, jobAnswer } from "./parse-job.ts";

export interface FileCall extends JobFile {
  readonly timeMs: number;
}

/** `json` is text in UTF-8, which stays out of the agent's heap. */
export type FileAnswer = { readonly json: Uint8Array } | { readonly error: string } | { readonly bug: unknown };

const parse = createParseJob(createClock(), createRandom());
/** Only code in a context can be given a timeout. Making one takes longer than parsing a small file. */
const context = createContext({ read: () => "" });
const readScript = new Script("read()");

// A terminal signals its whole process group, but the agent still answers the requests that it has accepted.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => undefined);
// If the machine runs out of memory first, Linux ends this process and not the agent. Other systems have no such file.
await writeFile("/proc/self/oom_score_adj", "1000").catch(() => undefined);

process.on("message", (call: FileCall) => process.send?.(answer(call), () => undefined));

function answer({ text, variables, flags, canonicalize, region, timeMs }: FileCall): FileAnswer {
  context.read = () => jobAnswer(parse(text, variables, flags), canonicalize, region);
  try {
    // The agent enforces the time limit. This timeout ends the work if the agent was killed meanwhile.
    return { json: new TextEncoder().encode(readScript.runInContext(context, { timeout: 2 * timeMs })) };
  } catch (error) {
    if (error instanceof SteppeError) return { error: error.message };
    // Of the stack: lists in lists, deeper than any job has them.
    if (error instanceof RangeError) return { error: "the job file is nested too deeply" };
    return { bug: error };
  }
}
