import { useSignal } from "@preact/signals";
import { type ExplainedTrace, explainTrace, readTrace, type TraceTarget } from "@steppe/api-client";
import { eventTopic } from "./changes.ts";
import { api, quietApi } from "./request.ts";
import { type Loaded, useLoaded } from "./use-loaded.ts";

const POLL_MS = 1000;

/**
 * Polls while a step waits or a region is missing, because no event announces a span. After that, only an event of the
 * job can add a step. Without `job`, it is the one that the spans name.
 */
export function useTrace(target: TraceTarget, job?: string): Loaded<ExplainedTrace> {
  const [isOpen, named] = [useSignal(false), useSignal("")];
  const load = async (signal: AbortSignal) => {
    const trace = await readTrace(api, target, signal);
    isOpen.value = trace.missing.length > 0 || trace.spans.some(({ Waiting }) => Waiting !== "");
    named.value = trace.spans.find(({ JobID }) => JobID !== "")?.JobID ?? "";
    return await explainTrace(quietApi.with({ signal }), trace);
  };
  const id = job ?? named.value;
  return useLoaded(`trace ${JSON.stringify(target)}`, load, {
    topics: ["Job", "Evaluation", "Allocation", "Deployment"].map((topic) =>
      id === "" ? topic : eventTopic(topic, id),
    ),
    everyMs: isOpen.value ? POLL_MS : 0,
  });
}
