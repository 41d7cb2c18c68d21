import type { Allocation, AllocListStub, Node, NodeListStub } from "@steppe/proto";
import { UsageError } from "../command-line.ts";
import { print, shortId, table } from "../output/print.ts";
import type { Api, Query } from "./api.ts";

/** No single thing is meant; what there is to choose from is printed. */
class AmbiguousError extends Error {}

/** The one whose ID begins so. People give the eight characters that tables show. */
export async function findById<T extends { readonly ID: string; readonly Name?: string }>(
  api: Api,
  list: string,
  prefix: string,
  kind: string,
  query: Query = {},
): Promise<T> {
  // IDs are cut after whole bytes.
  const even = prefix.length % 2 === 1 && !prefix.includes("-") ? prefix.slice(0, -1) : prefix;
  const { rows: found, missing } = await api.partialList<T>(list, { ...query, prefix: even });
  const matching = found.filter(({ ID }) => ID.startsWith(prefix));
  const exact = matching.find(({ ID }) => ID === prefix);
  const [only, another] = exact === undefined ? matching : [exact];
  if (only === undefined) throw notFound(`no ${kind} has an ID that begins with "${prefix}"`, missing);
  if (another === undefined) return only;
  print(
    table(
      ["ID", "Name"],
      matching.map(({ ID, Name }) => [shortId(ID, true), Name]),
    ),
  );
  throw new AmbiguousError(`"${prefix}" is the beginning of ${matching.length} ${kind}s' IDs`);
}

function notFound(text: string, missing: string | undefined): Error {
  return new Error(missing === undefined ? text : `not found in the regions that answered; it may be in ${missing}`);
}

interface FoundJob {
  readonly ID: string;
  readonly Namespace: string;
  /** Only with `-region '*'`. */
  readonly Region?: string | undefined;
}

/** The job of that name, or the only one whose name begins so. */
export async function findJob(api: Api, name: string): Promise<FoundJob> {
  const { namespace } = api.connection;
  const { rows: found, missing } = await api.partialList<FoundJob>("/v1/jobs", { prefix: name });
  const exact = found.filter(({ ID }) => ID === name);
  const matching = exact.length > 0 ? exact : found;
  const [only, another] = matching;
  if (only === undefined)
    throw notFound(`no job "${name}"${namespace === "" ? "" : ` in namespace "${namespace}"`}`, missing);
  if (another === undefined)
    return { ID: only.ID, Namespace: only.Namespace ?? (namespace || "default"), Region: only.Region };
  const regions = new Set(matching.map(({ Region }) => Region));
  if (regions.size > 1)
    throw new AmbiguousError(`"${name}" matches jobs in ${[...regions].join(", ")}; choose one with -region`);
  print(
    table(
      ["ID", "Namespace"],
      matching.map((it) => [it.ID, it.Namespace]),
    ),
  );
  throw new AmbiguousError(`"${name}" is the beginning of ${matching.length} jobs' names`);
}

/** The node of that ID, or its beginning; with `self` that of the agent which is asked. */
export async function findNode(api: Api, name: string | undefined, self = false): Promise<Node> {
  return await api.get<Node>(`/v1/node/${self ? await ownNode(api) : await idOf(api, name)}`);
}

async function idOf(api: Api, name: string | undefined): Promise<string> {
  if (name === undefined) throw new UsageError("NODE is needed, or -self");
  return (await findById<NodeListStub>(api, "/v1/nodes", name, "node")).ID;
}

async function ownNode(api: Api): Promise<string> {
  const { stats } = await api.get<{ stats: { client?: { node_id?: string } } }>("/v1/agent/self");
  const id = stats.client?.node_id;
  if (id === undefined) throw new Error("the agent that is asked is no node");
  return id;
}

/** The allocation of that ID, or its beginning; with `job`, any that runs of the job of that name. */
export async function findAllocation(
  api: Api,
  name: string,
  { job, group }: { readonly job?: boolean; readonly group?: string | undefined } = {},
): Promise<Allocation> {
  // An ID says where it is.
  const everywhere = api.with({ namespace: api.connection.namespace || "*" });
  const { ID, Namespace } = job
    ? await runningOf(api, name, group)
    : await findById<AllocListStub>(everywhere, "/v1/allocations", name, "allocation");
  return await api.with({ namespace: Namespace }).get<Allocation>(`/v1/allocation/${ID}`);
}

async function runningOf(api: Api, name: string, group: string | undefined): Promise<AllocListStub> {
  const job = await findJob(api, name);
  const path = `/v1/job/${encodeURIComponent(job.ID)}/allocations`;
  const allocations = await api.with({ namespace: job.Namespace }).get<AllocListStub[]>(path);
  const running = allocations.find(
    (it) => it.ClientStatus === "running" && (group === undefined || it.TaskGroup === group),
  );
  const found = running ?? allocations[0];
  if (found === undefined)
    throw new Error(`job "${job.ID}" has no allocation${group === undefined ? "" : ` of group "${group}"`}`);
  return found;
}
