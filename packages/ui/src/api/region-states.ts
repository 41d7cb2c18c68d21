// The state of each region, as the agent that serves the page reports it. Nothing else makes a region unreachable.
import { computed, signal } from "@preact/signals";
import { ApiError, type RegionStatus } from "@steppe/api-client";
import { isAgentDown, quietApi, token } from "./request.ts";

const POLL_MS = 2000;
/** A frozen agent keeps its connections open, so only its silence shows that it is lost. */
const ANSWER_TIMEOUT_MS = 5000;

export interface RegionState {
  readonly isReachable: boolean;
  /** Undefined without `operator:read`, or if the agent's own region cannot serve it. */
  readonly status: RegionStatus | undefined;
}

/** By name. Empty until the first answer, and for a token that may read nothing. */
export const regionStates = signal<ReadonlyMap<string, RegionState>>(new Map());

/** When the agent last answered, in Unix milliseconds. Undefined unless it is lost; `regionStates` is then old. */
export const agentLostSince = signal<number | undefined>(undefined);

/** Joined, so that it changes only with its content. */
export const unreachableNames = computed(() =>
  [...regionStates.value].flatMap(([name, { isReachable }]) => (isReachable ? [] : [name])).join(" "),
);

export function isUnreachable(region: string): boolean {
  return regionStates.value.get(region)?.isReachable === false;
}

/** The region's failover status, if it is current. */
export function statusOf(region: string): RegionStatus | undefined {
  return agentLostSince.value === undefined ? regionStates.value.get(region)?.status : undefined;
}

let answeredMs = Date.now();
let isReading = false;
let isWanted = false;

/** Keeps `regionStates` and `agentLostSince` current. */
export function watchRegionStates(): void {
  const refreshIfShown = () => document.hidden || refreshRegionStates();
  setInterval(refreshIfShown, POLL_MS);
  document.addEventListener("visibilitychange", refreshIfShown);
  // One failed request does not mean that the agent is lost, and one response does not mean that it is back.
  isAgentDown.subscribe((isDown) => {
    const isLost = agentLostSince.value !== undefined;
    if (isDown !== isLost && !isReading) refreshRegionStates();
  });
  token.subscribe(() => {
    regionStates.value = new Map();
    refreshRegionStates();
  });
}

/** For when something suggests that a state has changed. */
export function refreshRegionStates(): void {
  isWanted = true;
  if (!isReading) void refresh();
}

async function refresh(): Promise<void> {
  isReading = true;
  while (isWanted) {
    isWanted = false;
    try {
      regionStates.value = await readStates();
      found();
    } catch (error) {
      if (error instanceof ApiError && error.status > 0 && error.status < 500) {
        regionStates.value = new Map();
        found();
      } else {
        agentLostSince.value = answeredMs;
        isAgentDown.value = true;
      }
    }
  }
  isReading = false;
}

function found(): void {
  answeredMs = Date.now();
  agentLostSince.value = undefined;
}

async function readStates(): Promise<Map<string, RegionState>> {
  const limited = () => ({ signal: AbortSignal.timeout(ANSWER_TIMEOUT_MS) });
  const statuses = await quietApi.call("GET /v1/operator/regions/status", limited()).catch(() => undefined);
  if (statuses) return new Map(statuses.map((status) => [status.Name, { isReachable: status.Reachable, status }]));
  // The agent answers this from its memory, for any token.
  const known = await quietApi.call("GET /v1/operator/regions", limited());
  return new Map(known.map(({ Name, Reachable }) => [Name, { isReachable: Reachable, status: undefined }]));
}
