// Faults between a client and an HTTP API. The API proxy injects them.
import type { RequestAction } from "../../api-proxy/api-faults.ts";
import { formatDuration } from "../../duration.ts";
import { type Declaration, type Family, TARGET, type Targeted } from "../declaration.ts";
import type { Parameter } from "../parameters.ts";

/** Limits which requests an API fault affects. By default it affects all, until it is undone. */
interface RequestFilter {
  /** Affect only this many requests. */
  readonly count?: number;
  /** Affect only requests whose path starts with this prefix. */
  readonly path?: string;
}

/** A fault between a client and an HTTP API. */
export type ApiFault =
  | (Targeted<"api-delay"> & RequestFilter & { readonly latencyMs: number })
  | (Targeted<"api-reset" | "api-refuse" | "api-lose-response"> & RequestFilter);

const FILTER: readonly Parameter[] = [
  {
    field: "count",
    flag: "count",
    type: "count",
    help: "Affect only the next N requests. Default: all, until the fault is undone.",
  },
  { field: "path", flag: "path", type: "path", help: "Affect only requests whose path starts with this prefix." },
];

export const API_FAULTS: Family<ApiFault> = {
  "api-delay": {
    ...faultOnRequests(({ latencyMs }) => ({ action: "delay", latencyMs })),
    summary: "Delay requests to the target's HTTP API.",
    parameters: [
      TARGET,
      { field: "latencyMs", flag: "latency", type: "latency", isRequired: true, help: "Delay to add to each request." },
      ...FILTER,
    ],
    describe: (operation) => `Delaying ${matching(operation, "request")} by ${formatDuration(operation.latencyMs)}.`,
  },
  "api-reset": {
    ...faultOnRequests(() => ({ action: "reset" })),
    summary: "Reset the connection before the request reaches the agent.",
    describe: (operation) => `Resetting the connection of ${matching(operation, "request")}.`,
  },
  "api-refuse": {
    ...faultOnRequests(({ kind }) => ({ action: "reject", status: 503, name: kind })),
    summary: "Reject requests with status 503 before they reach the agent.",
    describe: (operation) => `Refusing ${matching(operation, "request")}.`,
  },
  "api-lose-response": {
    ...faultOnRequests(() => ({ action: "lose-response" })),
    summary: "Apply a write, then drop its response and reset the connection.",
    describe: (operation) => `Dropping the response to ${matching(operation, "write")}.`,
  },
};

function faultOnRequests<Op extends RequestFilter>(
  actionOf: (operation: Op) => RequestAction,
): Omit<Declaration<Op>, "summary" | "describe"> {
  const apply: Declaration<Op>["apply"] = async ({ apiProxy, faults }, fault) => {
    const { id, operation, parts: processes } = fault;
    await apiProxy.add(id, { ...actionOf(operation), processes, count: operation.count, path: operation.path });
    faults.add(fault);
  };
  return {
    group: "HTTP API",
    parameters: [TARGET, ...FILTER],
    scope: "requests",
    roles: ["server", "client"],
    limitation: ({ apiProxy }, processes) => apiProxy.limitation(processes),
    apply,
    fault: {
      effect: "requests",
      undo({ apiProxy, faults }, { id }) {
        faults.remove(id);
        return apiProxy.remove(id);
      },
      remainder: ({ apiProxy }, fault) =>
        apiProxy.isActive(fault.id) ? { ...fault, hits: apiProxy.hits(fault.id) } : undefined,
      // When a new process takes over the cluster, a fault with a `count` is dropped, because the number of requests
      // that it has already hit is unknown.
      restore: async (context, fault) => fault.operation.count === undefined && (await apply(context, fault)),
    },
  };
}

/** Describes the affected requests, such as "the next 3 requests to eu under /v1/job/". */
function matching({ target, count, path }: Targeted<string> & RequestFilter, noun: string): string {
  const next = count === 1 ? `the next ${noun}` : `the next ${count} ${noun}s`;
  return `${count === undefined ? `every ${noun}` : next} to ${target}${path === undefined ? "" : ` under ${path}`}`;
}
