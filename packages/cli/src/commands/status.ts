import { type Api, apiCommand } from "../api/connection.ts";
import type { Command } from "../command.ts";
import { flag } from "../flag.ts";
import { FORMAT_FLAGS } from "../output/formatted.ts";

type Loader = () => Promise<{ readonly status: Command }>;

const job: Loader = () => import("./job/status.ts");

/** The status command for each search context. The first context with a match wins. */
const KINDS: readonly (readonly [context: string, load: Loader])[] = [
  ["jobs", job],
  ["allocs", () => import("./alloc.ts")],
  ["nodes", () => import("./node.ts")],
  ["deployment", () => import("./deployment.ts")],
  ["evals", () => import("./eval.ts")],
];

export const status = apiCommand({
  usage: "status [options] [JOB|ID]",
  description: `Shows the status of the job, allocation, node, deployment or evaluation that matches an ID or ID
  prefix. Without an argument, lists jobs.`,
  flags: {
    short: flag.switch("For a job, allocation or node, show only a summary."),
    verbose: flag.switch("Show full IDs and timestamps."),
    evals: flag.switch("For a job, also list its evaluations."),
    ...FORMAT_FLAGS,
  },
  async run({ api, names: [Prefix], args }) {
    const found = Prefix === undefined ? undefined : await kindOf(api, Prefix);
    const { status } = await (found ?? job)();
    return await status.run(args);
  },
});

async function kindOf(api: Api, Prefix: string): Promise<Loader | undefined> {
  const { Matches } = await api.call("PUT /v1/search", { body: { Prefix, Context: "all" } });
  return KINDS.find(([context]) => (Matches[context] ?? []).length > 0)?.[1];
}
