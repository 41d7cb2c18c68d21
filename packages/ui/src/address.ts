// Where the user is, as the part of the address behind `#`: it can be shared, and works wherever the page is served. The
// paths are those of Nomad's page, so that links printed by other tools lead to the same things.
import { signal } from "@preact/signals";
import { type Address, fromNomadLink } from "./nomad-links.ts";

export const address = signal(read());

addEventListener("hashchange", () => {
  address.value = read();
});

function read(): Address {
  const [path = "", query = ""] = location.hash.replace(/^#\/?/, "").split("?");
  return fromNomadLink({
    path: path
      .split("/")
      .filter((it) => it !== "")
      .map(decoded),
    query: new URLSearchParams(query),
  });
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

export type Query = Readonly<Record<string, string | number | undefined>>;

export function to(path: readonly (string | number)[], query: Query = {}): string {
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    if (value !== undefined && value !== "") search.set(name, String(value));
  }
  return `#/${path.map(encodeURIComponent).join("/")}${search.size === 0 ? "" : `?${search}`}`;
}

/** Stays on the page, with other choices. They are no steps to go back by: a search has one for each letter. */
export function choose(changes: Query): void {
  // `address` lags behind a link that was just followed, until the `hashchange` event.
  const { path, query } = read();
  history.replaceState(null, "", to(path, { ...Object.fromEntries(query), ...changes }));
  address.value = read();
}

export interface JobName {
  readonly region: string;
  readonly namespace: string;
  readonly id: string;
}

/** `web@prod`, as Nomad's page names a job of a namespace. */
export function toJob({ region, namespace, id }: JobName, tab?: string, query: Query = {}): string {
  return to(["jobs", `${id}@${namespace}`, ...(tab === undefined ? [] : [tab])], { region, ...query });
}

/** A path may have empty parts, as in `a//b`. An address would drop them, so such a path is one part of it. */
export function toVariable({ region, namespace }: Omit<JobName, "id">, path: string): string {
  const parts = path.split("/");
  return to(["variables", ...(parts.includes("") ? [path] : parts)], { region, namespace });
}

export function readJobName(text: string, region: string): JobName {
  const at = text.lastIndexOf("@");
  return at < 0
    ? { region, namespace: "default", id: text }
    : { region, namespace: text.slice(at + 1), id: text.slice(0, at) };
}
