// The changes of a job that the client awaits: each is one write, and then `follow`.
import type { Deployment, Job, JobInput, JobRegion, JobRegions, JobRegisterRequest } from "../../gen/bodies.ts";
import { type ApiClient, withSettings } from "../calls/api-client.ts";
import type { Reply } from "../calls/method.ts";
import { ApiError, ignoreApiError, ignoreStatus } from "../transport/errors.ts";
import type { Settings } from "../transport/options.ts";
import { type Change, follow } from "./follow.ts";
import type { RegionProgress } from "./progress.ts";
import type { Outcome } from "./verdict.ts";

export interface WaitOptions extends Settings {
  /** Called whenever a region's state, counts or reasons change. */
  readonly onProgress?: ((progress: RegionProgress) => void) | undefined;
  /** `promotable`: resolve also when healthy canaries await a promotion. Default: `end`, which waits through that. */
  readonly until?: "end" | "promotable" | undefined;
}

export interface DeployOptions extends WaitOptions {
  /** The other fields of the registration, such as `EnforceIndex` and `PreserveCounts`. */
  readonly register?: Omit<JobRegisterRequest, "Job"> | undefined;
}

export interface ScopeOptions extends WaitOptions {
  /** Change a multiregion job in all its regions, or only in the client's. Such a job requires it, and others ignore it. */
  readonly global?: boolean | undefined;
}

export interface AttachOptions extends WaitOptions {
  /** Follow this version, in the client's region only. Default: the last one registered, in all its regions. */
  readonly version?: number | undefined;
}

export interface RevertOptions extends ScopeOptions {
  /** A number in the client's region, or a tag. Default: the last stable version before the current one. */
  readonly version?: number | string | undefined;
}

export interface PromoteOptions extends ScopeOptions {
  /** Default: all task groups. */
  readonly groups?: readonly string[] | undefined;
}

export interface StopOptions extends ScopeOptions {
  /** Afterwards, remove the job and its history. */
  readonly purge?: boolean | undefined;
}

export interface DispatchOptions extends WaitOptions {
  readonly meta?: Readonly<Record<string, string>> | undefined;
  /** A string is sent in UTF-8. */
  readonly payload?: string | Uint8Array | undefined;
  /** If a job was dispatched with this token before, that one is awaited. */
  readonly idempotencyToken?: string | undefined;
}

export interface FinishedDeploy {
  readonly outcome: Outcome;
  /** The job's ID. After a dispatch, that of the new job. */
  readonly id: string;
  /** The region that took the write. Each region has versions and deployments of its own, and those below are this one's. */
  readonly region: string;
  /** The version that was followed. Undefined only if the region can no longer tell. */
  readonly version: number | undefined;
  /** As last seen. Undefined if the version needs none. */
  readonly deployment: Deployment | undefined;
  /** For `client.traces.get` and `steppe trace`. Undefined from Nomad. */
  readonly traceId: string | undefined;
  /** In the job's order. */
  readonly regions: readonly RegionProgress[];
  /** The regions that make the outcome `failed`, `incomplete` or `promotable`. */
  readonly causes: readonly RegionProgress[];
  /** The warnings of the write; empty if there are none. */
  readonly warnings: string;
}

export async function deploy(client: ApiClient, job: JobInput, options: DeployOptions = {}): Promise<FinishedDeploy> {
  const api = clientFor(client, options);
  const reply = await api.jobs.register.reply({ ...options.register, Job: job });
  const origin = originOf(api, job, reply.region);
  const globalFrom = job.Multiregion?.Regions?.length && reply.region ? reply.region : undefined;
  return await settle(
    origin,
    { id: job.ID ?? "", jobModifyIndex: reply.body.JobModifyIndex, globalFrom },
    options,
    reply,
  );
}

/** A client for where a registration went. `answeredBy` is empty from Nomad, which reads a job's `global` as "here". */
export function originOf<Api extends ApiClient>(api: Api, { Region, Namespace }: JobInput, answeredBy: string): Api {
  const { region, namespace } = api.connection;
  const own = Region === "global" ? "" : Region;
  return api.with({ region: answeredBy || region || own || "", namespace: namespace || Namespace || "" });
}

export async function attach(client: ApiClient, id: string, options: AttachOptions = {}): Promise<FinishedDeploy> {
  const { version } = options;
  const api = clientFor(client, options);
  const { status, row } = version === undefined ? await multiregionStatus(api, id) : {};
  const origin = row ? api.with({ region: row.Region }) : api;
  const change = row?.Rollout
    ? {
        id,
        jobModifyIndex: row.Rollout.JobModifyIndex || Infinity,
        globalFrom: row.Region,
        isStop: status?.Status === "stopped",
      }
    : { id, jobModifyIndex: await indexOfVersion(api, id, version) };
  const spans = await origin.traces.ofJob(id).catch(ignoreApiError);
  return { ...(await settle(origin, change, options)), traceId: spans?.[0]?.TraceID };
}

/** Empty for other jobs. `row` is that of the client's region if it has the job, or else of the first that does. */
async function multiregionStatus(api: ApiClient, id: string): Promise<{ status?: JobRegions; row?: JobRegion }> {
  const own = await api.jobs.get(id).catch(ignoreStatus(404));
  const status =
    own && !own.Multiregion ? undefined : await api.jobs.regions(id).catch(own ? undefined : ignoreApiError);
  const rows = status?.Regions?.filter((it) => it.Contact === "reachable" && it.Job) ?? [];
  const row = rows.find((it) => it.Region === own?.Region) ?? rows[0];
  return status && row ? { status, row } : {};
}

/** The rollback of a failed version is not what its deployer waits for. */
async function indexOfVersion(api: ApiClient, id: string, version: number | undefined): Promise<number> {
  const job = version === undefined ? await api.jobs.get(id) : await versionOf(api, id, version);
  const failed = (version === undefined && !job.Stop ? await api.jobs.deployments(id) : []).find(
    (it) => it.JobVersion === job.Version - 1 && it.StatusDescription.includes(" - rolling back"),
  );
  return failed?.JobSpecModifyIndex ?? job.JobModifyIndex;
}

/** Without `version`, the last stable one before the current. */
export async function versionOf(api: ApiClient, id: string, version: number | string | undefined): Promise<Job> {
  const { Versions } = await api.jobs.versions(id);
  const found =
    version === undefined
      ? Versions.slice(1).find((it) => it.Stable && !it.Stop)
      : Versions.find((it) => (typeof version === "number" ? it.Version : it.VersionTag?.Name) === version);
  if (found) return found;
  const named = typeof version === "number" ? `version ${version}` : `version with the tag "${version}"`;
  throw new ApiError(404, `job "${id}" has no ${version === undefined ? "earlier stable version" : named}`);
}

export async function revert(client: ApiClient, id: string, options: RevertOptions = {}): Promise<FinishedDeploy> {
  const { api, isGlobal } = await scopeOf(client, id, options);
  const { Version, Multiregion, Region } = await versionOf(api, id, options.version);
  const reply = await api.jobs.revert.reply(id, { JobID: id, JobVersion: Version, Global: isGlobal });
  const globalFrom = isGlobal && Multiregion ? Region : undefined;
  return await settle(api, { id, jobModifyIndex: reply.body.JobModifyIndex, globalFrom }, options, reply);
}

export async function promote(client: ApiClient, id: string, options: PromoteOptions = {}): Promise<FinishedDeploy> {
  const { groups: Groups = [], until, ...rest } = options;
  const { api, isGlobal } = await scopeOf(client, id, options);
  if (isGlobal && Groups.length > 0) throw new TypeError("global cannot be combined with groups");
  // Canaries can be promoted only once they are healthy.
  const before = await attach(api, id, { ...rest, until: "promotable" });
  if (before.outcome !== "promotable") return before;
  const region = isGlobal ? before.causes[0]?.region : api.connection.region;
  const deployment = await api.jobs.latestDeployment(id, { region });
  if (deployment === null) return before;
  const body = { DeploymentID: deployment.ID, All: Groups.length === 0, Groups, Global: isGlobal };
  const reply = await api.deployments.promote.reply(deployment.ID, body, { region });
  const globalFrom = deployment.IsMultiregion ? region : undefined;
  const change = { id, jobModifyIndex: deployment.JobSpecModifyIndex, globalFrom };
  // Other groups or regions may await promotions of their own.
  return await settle(
    api.with({ region }),
    change,
    { ...rest, until: isGlobal ? "end" : (until ?? "promotable") },
    reply,
  );
}

export async function scale(
  client: ApiClient,
  id: string,
  Group: string,
  Count: number,
  options: WaitOptions = {},
): Promise<FinishedDeploy> {
  // Without a count, the route only records an event.
  if (!Number.isInteger(Count)) throw new TypeError(`count must be an integer, got ${Count}`);
  const api = clientFor(client, options);
  const reply = await api.jobs.scale.reply(id, { Target: { Group }, Count });
  return await settle(api, { id, jobModifyIndex: reply.body.JobModifyIndex }, options, reply);
}

export async function stop(client: ApiClient, id: string, options: StopOptions = {}): Promise<FinishedDeploy> {
  const { api, isGlobal } = await scopeOf(client, id, options);
  const reply = await api.jobs.deregister.reply(id, { query: { global: isGlobal } });
  const globalFrom = isGlobal ? api.connection.region : undefined;
  const change = { id, jobModifyIndex: reply.body.JobModifyIndex, globalFrom, isStop: true };
  const result = await settle(api, change, options, reply);
  // Not at once, because a purged job no longer shows whether its tasks have ended.
  if (options.purge && result.outcome !== "superseded")
    await api.jobs.deregister(id, { query: { global: isGlobal, purge: true } });
  return result;
}

export async function dispatch(client: ApiClient, id: string, options: DispatchOptions = {}): Promise<FinishedDeploy> {
  const { meta, payload = "", idempotencyToken } = options;
  const api = clientFor(client, options);
  const bytes = typeof payload === "string" ? new TextEncoder().encode(payload) : payload;
  const Payload = btoa(Array.from(bytes, (it) => String.fromCharCode(it)).join(""));
  const query = { idempotency_token: idempotencyToken };
  const reply = await api.jobs.dispatch.reply(id, { Meta: meta, Payload }, { query });
  const { DispatchedJobID, JobCreateIndex } = reply.body;
  return await settle(api, { id: DispatchedJobID, jobModifyIndex: JobCreateIndex }, options, reply);
}

/** A client with a call's settings. `*` is for lists, so it names no place for a change. */
export function clientFor(client: ApiClient, options: Settings): ApiClient {
  const api = withSettings(client, options);
  const { region, namespace } = api.connection;
  return api.with({ stale: false, ...(region === "*" && { region: "" }), ...(namespace === "*" && { namespace: "" }) });
}

/** Neither default is safe for a multiregion job: one would leave regions behind, and the other change too many. */
async function scopeOf(
  client: ApiClient,
  id: string,
  options: ScopeOptions,
): Promise<{ api: ApiClient; isGlobal: boolean }> {
  const api = clientFor(client, options);
  const { row } = options.global === false ? {} : await multiregionStatus(api, id);
  // No default is safe. With one region, a rollback would report success while the others run the bad version. With
  // all, `stop` on a client for one region would stop the job everywhere.
  if (row && !options.global) throw new TypeError(`job "${id}" is a multiregion job: pass global: true or false`);
  return { api: row ? api.with({ region: row.Region }) : api, isGlobal: row !== undefined };
}

async function settle(
  api: ApiClient,
  change: Change,
  { onProgress, until = "end" }: WaitOptions,
  write?: Reply<object & { readonly Warnings?: string }>,
): Promise<FinishedDeploy> {
  const reported = new Map<string, string>();
  for (const looks = follow(api, change); ; ) {
    const look = (await looks.next()).value;
    const [regions, causes] = [look.regions.map(withReasons), look.causes.map(withReasons)];
    const { outcome } = look;
    // After a later registration, the regions report on that one.
    for (const it of outcome === "superseded" ? [] : regions) {
      if (reported.get(it.region) !== `${it.state} ${it.detail}`) onProgress?.(it);
      reported.set(it.region, `${it.state} ${it.detail}`);
    }
    if (outcome === "deploying" || outcome === "waiting" || (outcome === "promotable" && until === "end")) continue;
    const region = change.globalFrom ?? regions[0]?.region ?? "";
    const { job, deployment } = (await look.stateIn(region)) ?? {};
    const version =
      deployment?.JobVersion ?? (job && job.JobModifyIndex <= change.jobModifyIndex ? job.Version : undefined);
    const [traceId, warnings] = [write?.headers["steppe-trace-id"]?.toString(), write?.body.Warnings ?? ""];
    return { outcome, id: change.id, region, version, deployment, traceId, regions, causes, warnings };
  }
}

function withReasons(it: RegionProgress): RegionProgress {
  return { ...it, detail: [it.detail, ...it.reasons.map(({ text }) => text)].filter(Boolean).join("; ") };
}
