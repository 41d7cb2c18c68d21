/** A thread that reads job files for `JobFileReader`, one for each message. */
import { parentPort } from "node:worker_threads";
import { SteppeError } from "@steppe/model";
import { createClock, createRandom } from "@steppe/runtime";
import { createParseJob, jobAnswer } from "./parse-job.ts";

export interface FileCall {
  readonly text: string;
  readonly variables: string;
  /** Defaults are filled in for it; undefined: none are. */
  readonly region: string | undefined;
}

/** `json` is text in UTF-8, which costs the other thread nothing to take over. */
export type FromThread = { readonly json: Uint8Array<ArrayBuffer> } | { readonly error: string };

const parse = createParseJob(createClock(), createRandom());

parentPort?.on("message", ({ text, variables, region }: FileCall) => {
  const answered = answer(() => jobAnswer(parse(text, variables), region));
  parentPort?.postMessage(answered, "json" in answered ? [answered.json.buffer] : []);
});

function answer(read: () => string): FromThread {
  try {
    return { json: new TextEncoder().encode(read()) };
  } catch (error) {
    if (error instanceof SteppeError) return { error: error.message };
    // Of the stack: lists in lists, deeper than any job has them.
    if (error instanceof RangeError) return { error: "the job file is nested too deeply" };
    throw error;
  }
}
