// What a command says about the region that it asked: that it is unknown, lacks an object, or cannot schedule. All of it
// is best effort, because Nomad lacks the routes.
import { type ApiClient, ApiError, schedulingWarning } from "@steppe/api-client";
import { didYouMean } from "@steppe/model/did-you-mean";
import { NotFoundError } from "./not-found.ts";

/** A hint is not worth a wait for a region that hangs. */
const TIMEOUT_MS = 2_000;
/** The region of an agent that was given none. Its user has no other region in mind. */
const UNNAMED = "global";

export async function withRegionHint(error: unknown, api: ApiClient): Promise<unknown> {
  if (api.connection.region === "*") return error;
  // A region is not an object within a region.
  const isMissing = error instanceof ApiError && error.status === 404 && /^(?!region ).*not found$/.test(error.message);
  if (isMissing || error instanceof NotFoundError) return await withRegionAsked(error, api);
  if (!(error instanceof ApiError)) return error;
  if (error.message === "No path to region") return await withKnownRegions(error, api);
  const warning = error.message.startsWith("No cluster leader") ? await schedulingWarning(api) : undefined;
  return warning === undefined ? error : new ApiError(error.status, `${error.message}\n${warning}`);
}

/** The warnings of these regions, without repeats. An undefined region is the one that the command asks. */
export async function schedulingWarnings(api: ApiClient, regions: readonly (string | undefined)[]): Promise<string[]> {
  const asked = new Set(regions.map((it) => it ?? api.connection.region));
  asked.delete("*");
  const warnings = await Promise.all([...asked].map((region) => schedulingWarning(api.with({ region }))));
  return [...new Set(warnings.filter((it) => it !== undefined))];
}

/** The API returns the same error for unreachable and mistyped regions. */
async function withKnownRegions(error: ApiError, api: ApiClient): Promise<ApiError> {
  const { region } = api.connection;
  if (!region) return error;
  // Not `/v1/regions`, which omits unreachable regions.
  const regions = await api.call("GET /v1/operator/regions", { region: "" }).catch(() => undefined);
  const known = regions?.map(({ Name }) => Name);
  if (known === undefined || known.includes(region)) return error;
  const unknown = `${JSON.stringify(region)} is not among the known regions (${known.join(", ")})`;
  return new ApiError(error.status, `${error.message}: ${unknown}${didYouMean(region, known)}`);
}

/** The one region that the command asks. Undefined if that is unknown, or not worth naming. */
export async function regionAsked(api: ApiClient): Promise<string | undefined> {
  // Of the routes that any token may read, only this one names the agent's own region.
  const status = () => api.call("GET /v1/status/scheduling", { timeoutMs: TIMEOUT_MS }).catch(() => undefined);
  const region = api.connection.region || (await status())?.Region;
  return region === UNNAMED || region === "*" ? undefined : region;
}

async function withRegionAsked(error: Error, api: ApiClient): Promise<Error> {
  const region = await regionAsked(api);
  if (region === undefined) return error;
  const others = error instanceof NotFoundError && error.job !== undefined ? await regionsWith(error.job, api) : [];
  const advice = others.length === 0 ? "" : `\nIt is registered in ${others.join(", ")}: add -region ${others[0]}.`;
  return new Error(`${error.message} in region ${JSON.stringify(region)}${advice}`, { cause: error });
}

async function regionsWith(job: string, api: ApiClient): Promise<string[]> {
  const options = { region: "*", query: { prefix: job }, timeoutMs: TIMEOUT_MS };
  const jobs = await api.call("GET /v1/jobs", options).catch(() => []);
  return [...new Set(jobs.flatMap(({ ID, Region }) => (ID === job ? (Region ?? []) : [])))];
}
