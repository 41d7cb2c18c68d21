import type { Span } from "@steppe/api-client";
import type { JobName } from "./address.ts";

type Step = Pick<Span, "Name" | "Detail" | "Region" | "Namespace" | "JobID">;

/**
 * The job that a trace is about. A region that only forwards the write has spans that name the job too, and the spans
 * of the job's own region may be missing.
 */
export function jobOfTrace(spans: readonly Step[]): JobName | undefined {
  const ofJob = spans.filter(({ JobID }) => JobID !== "");
  const span = ofJob.findLast(({ Name }) => Name === "evaluation") ?? ofJob.findLast(destinationOf) ?? ofJob.at(-1);
  return span && { region: destinationOf(span) ?? span.Region, namespace: span.Namespace, id: span.JobID };
}

/** The details of a step that passes the write on are `to SERVER.REGION`, `to REGION through SERVER` and `for REGIONS`. */
function destinationOf({ Name, Detail }: Step): string | undefined {
  if (Name === "queue") return /\bfor ([^\s,]+)/.exec(Detail)?.[1];
  return Name === "forward" ? (/^to (\S+) through /.exec(Detail) ?? /\.([^.]+)$/.exec(Detail))?.[1] : undefined;
}
