// Reads the links that Nomad's CLI prints. Most are this UI's addresses already; the others are translated here.

export interface Address {
  readonly path: readonly string[];
  readonly query: URLSearchParams;
}

/** What can follow a job's name in Nomad's UI, or in this one. */
const JOB_TABS = ["allocations", "definition", "deployments", "evaluations", "logs", "services", "trace", "versions"];

export function fromNomadLink({ path, query }: Address): Address {
  const [page, second, ...rest] = path;
  const withQuery = (added: Record<string, string>) => new URLSearchParams({ ...Object.fromEntries(query), ...added });
  if (page === "servers") return { path: ["regions"], query };
  const evaluation = query.get("currentEval");
  if (evaluation && path.at(-1) === "evaluations") return { path: ["evaluations", evaluation], query };
  const isJob = page === "jobs" && second !== undefined && path.join("/") !== "jobs/run";
  if (isJob) return { path: [page, ...jobPath([second, ...rest], query)], query };
  // This UI's own links name a namespace, so a variable's path may start with `var` or `path`.
  if (page !== "variables" || query.has("namespace")) return { path, query };
  if (second === "path") return { path: [page], query: withQuery({ prefix: rest.join("/") }) };
  const [name = "", namespace] = rest.join("/").split("@");
  if (second !== "var" || namespace === undefined) return { path, query };
  return { path: [page, ...name.split("/")], query: withQuery({ namespace }) };
}

/** The job's name and its tab. Nomad does not escape the slash in the ID of a dispatched or periodic job. */
function jobPath(parts: readonly string[], query: URLSearchParams): string[] {
  const endsWithTab = parts.length > 1 && JOB_TABS.includes(parts.at(-1) ?? "");
  const end = parts.findLastIndex((it) => it.includes("@")) + 1 || parts.length - Number(endsWithTab);
  const name = parts.slice(0, end).join("/");
  const namespace = query.get("namespace") || "*";
  return [name.includes("@") || namespace === "*" ? name : `${name}@${namespace}`, ...parts.slice(end)];
}
