import { type Allocation, type AllocListStub, ApiError, type Node, type ResponseOf } from "@steppe/api-client";
import { escapeInvisible } from "@steppe/model/text";
import { UsageError } from "../command-line.ts";
import { print, shortId, table } from "../output/print.ts";
import type { Api } from "./connection.ts";
import { NotFoundError } from "./not-found.ts";

/** A name or prefix matches several objects. */
class AmbiguousError extends Error {}

type Findable = "node" | "allocation" | "deployment" | "evaluation";

/** Finds the only object whose ID starts with `prefix`, typically the eight characters that tables show. */
export async function findById<Kind extends Findable>(
  api: Api,
  kind: Kind,
  prefix: string,
): Promise<ResponseOf<`GET /v1/${Kind}s`>[number]> {
  // Query by whole bytes of the ID (an even number of hex digits), and filter by the full prefix below.
  const even = prefix.length % 2 === 1 && !prefix.includes("-") ? prefix.slice(0, -1) : prefix;
  const route: `GET /v1/${Findable}s` = `GET /v1/${kind}s`;
  const { body: found, missing } = await api.reply(route, { query: { prefix: even } });
  const matching = found.filter(({ ID }) => ID.startsWith(prefix));
  const exact = matching.find(({ ID }) => ID === prefix);
  const [only, another] = exact === undefined ? matching : [exact];
  if (only === undefined) throw notFound(`no ${kind} found with ID prefix "${prefix}"`, missing);
  if (another === undefined) return only as ResponseOf<`GET /v1/${Kind}s`>[number];
  print(
    table(
      ["ID", "Name"],
      matching.map((it) => [shortId(it.ID, true), "Name" in it ? it.Name : undefined]),
    ),
  );
  throw new AmbiguousError(`prefix "${prefix}" matches ${matching.length} ${kind}s; use a longer prefix`);
}

function notFound(text: string, missing: readonly string[], job?: string): Error {
  return new NotFoundError(
    missing.length === 0 ? text : `not found in the regions that answered; it may be in ${missing.join(", ")}`,
    job,
  );
}

interface FoundJob {
  readonly ID: string;
  readonly Namespace: string;
  /** Only with `-region '*'`. */
  readonly Region?: string | undefined;
}

/** Finds the job with this exact ID, or else the only job whose ID starts with `name`. */
export async function findJob(api: Api, name: string): Promise<FoundJob> {
  const { namespace, queue } = api.connection;
  try {
    return await matchJob(api, name);
  } catch (error) {
    // `-queue` stores a write until its unreachable region returns. There may be no read replica of that region to
    // search, so use the name as the exact ID.
    if (queue === undefined || namespace === "*" || !(error instanceof ApiError && error.status >= 500)) throw error;
    return { ID: name, Namespace: namespace || "default" };
  }
}

async function matchJob(api: Api, name: string): Promise<FoundJob> {
  const { namespace } = api.connection;
  const { body: found, missing, copied } = await api.reply("GET /v1/jobs", { query: { prefix: name } });
  const exact = found.filter(({ ID }) => ID === name);
  const matching = exact.length > 0 ? exact : found;
  const [only, another] = matching;
  if (only === undefined)
    throw notFound(`job "${name}" not found${namespace === "" ? "" : ` in namespace "${namespace}"`}`, missing, name);
  if (another === undefined)
    return { ID: only.ID, Namespace: only.Namespace ?? (namespace || "default"), Region: only.Region };
  // A multiregion job matches once per region, but is not ambiguous. Prefer a match that came from its region directly
  // over a match from a read replica.
  if (matching.every((it) => it.Multiregion && it.ID === only.ID && it.Namespace === only.Namespace))
    return matching.find(({ Region = "" }) => !copied.includes(Region)) ?? only;
  const regions = new Set(matching.map(({ Region }) => Region));
  if (regions.size > 1)
    throw new AmbiguousError(`"${name}" matches jobs in ${[...regions].join(", ")}; choose one with -region`);
  print(
    table(
      ["ID", "Namespace"],
      matching.map((it) => [escapeInvisible(it.ID), it.Namespace]),
    ),
  );
  throw new AmbiguousError(`"${name}" matches ${matching.length} jobs; use the full job ID, and -namespace if needed`);
}

/** Finds a node by ID or ID prefix. With `self`, returns the node of the agent that the command connects to. */
export async function findNode(api: Api, name: string | undefined, self = false): Promise<Node> {
  return await api.call("GET /v1/node/{id}", { id: self ? await ownNode(api) : await idOf(api, name) });
}

async function idOf(api: Api, name: string | undefined): Promise<string> {
  if (name === undefined) throw new UsageError("NODE or -self is required");
  return (await findById(api, "node", name)).ID;
}

async function ownNode(api: Api): Promise<string> {
  const { stats } = await api.call("GET /v1/agent/self");
  const id = stats.client?.node_id;
  if (id === undefined)
    throw new Error(`-self requires a node agent, but the agent at ${api.connection.address} is not one`);
  return id;
}

/** Finds an allocation by ID prefix. With `job`, picks an allocation of the job `name`, preferably a running one. */
export async function findAllocation(
  api: Api,
  name: string,
  { job, group }: { readonly job?: boolean; readonly group?: string | undefined } = {},
): Promise<Allocation> {
  // IDs are unique across namespaces, so search all of them unless one was given.
  const everywhere = api.with({ namespace: api.connection.namespace || "*" });
  const { ID, Namespace } = job ? await runningOf(api, name, group) : await findById(everywhere, "allocation", name);
  return await api.with({ namespace: Namespace }).call("GET /v1/allocation/{id}", { id: ID });
}

async function runningOf(api: Api, name: string, group: string | undefined): Promise<AllocListStub> {
  const job = await findJob(api, name);
  const allocations = await api.with({ namespace: job.Namespace }).call("GET /v1/job/{id}/allocations", { id: job.ID });
  const ofGroup = allocations.filter((it) => group === undefined || it.TaskGroup === group);
  const found = ofGroup.find((it) => it.ClientStatus === "running") ?? ofGroup[0];
  if (found === undefined)
    throw new Error(`job "${job.ID}" has no allocations${group === undefined ? "" : ` in task group "${group}"`}`);
  return found;
}
