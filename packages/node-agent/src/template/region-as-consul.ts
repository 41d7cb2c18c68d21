// Serves the Consul template functions from the region when Consul is not configured, for jobs written for Consul.
// `service` finds Steppe's own registrations, and `key "app/port"` reads the item `port` of the variable `app`.
import { own } from "@steppe/model";
import { GoMap } from "@steppe/template";
import type { ConsulData, FoundService, Pair } from "./consul-functions.ts";
import { type Ask, serviceName, sharedFields } from "./data-functions.ts";
import type { Queries } from "./queries.ts";

export function regionAsConsul(queries: Queries, ask: Ask): ConsulData {
  return {
    key: (key, waits) => {
      const [path, name] = placeOfKey(key);
      const variable = ask(queries.variable(path), (found) => !waits || own(found?.Items ?? {}, name) !== undefined);
      return variable && own(variable.Items, name);
    },
    below: (prefix, waits) => {
      const pairs = keysBelow(queries, ask, prefix);
      // A listed variable may just have been deleted, so it is the keys that count.
      ask(queries.variables(prefix), () => !waits || pairs.length > 0);
      return pairs;
    },
    service: (text) => serviceNamed(queries, ask, text),
    services: () => (ask(queries.services("")) ?? []).map(({ ServiceName, Tags }) => ({ Name: ServiceName, Tags })),
  };
}

/** `[tag.]name[@datacenter][~near][|statuses]`. As with Consul, only passing instances are found by default. */
function serviceNamed(queries: Queries, ask: Ask, text: string): FoundService[] {
  const [asked = "", filter = "passing"] = text.split("|");
  const { tag, name, at } = serviceName(asked.replace(/~.*$/, ""));
  const statuses = filter.split(",").flatMap((it) => (it.trim() === "any" ? ["passing", "critical"] : it.trim()));
  const passing = ask(queries.service(name, "", { only: "passing" })) ?? [];
  const found = statuses.includes("critical") ? (ask(queries.service(name, "")) ?? []) : passing;
  const passingIds = new Set(passing.map(({ ID }) => ID));
  const statusOf = (id: string) => (passingIds.has(id) ? "passing" : "critical");
  return found
    .filter((it) => (tag === "" || it.Tags.includes(tag)) && (at === "" || it.Datacenter === at))
    .filter((it) => statuses.includes(statusOf(it.ID)))
    .map((it) => ({
      ...sharedFields(it),
      NodeID: it.NodeID,
      NodeAddress: it.Address,
      NodeMeta: new GoMap([], { zero: "" }),
      NodeTaggedAddresses: new GoMap([], { zero: "" }),
      ServiceMeta: new GoMap([], { zero: "" }),
      Status: statusOf(it.ID),
      Checks: [],
    }));
}

/** Maps a Consul key to a variable and an item. A key without a slash maps to the item `value` of that variable. */
function placeOfKey(key: string): readonly [path: string, item: string] {
  const trimmed = key.trim().replace(/^\/+|\/+$/g, "");
  const slash = trimmed.lastIndexOf("/");
  return slash < 0 ? [trimmed, "value"] : [trimmed.slice(0, slash), trimmed.slice(slash + 1)];
}

function keysBelow(queries: Queries, ask: Ask, prefix: string): Pair[] {
  const listed = ask(queries.variables(prefix)) ?? [];
  const below = listed.map(({ Path }) => Path).filter((path) => path === prefix || path.startsWith(`${prefix}/`));
  return below.flatMap((path) => {
    const { Items = {} } = ask(queries.variable(path)) ?? {};
    const entries = Object.entries(Items).sort(([a], [b]) => (a < b ? -1 : 1));
    return entries.map(([name, Value]) => {
      const Path = `${path}/${name}`;
      return { Path, Key: Path.slice(prefix.length + 1), Value };
    });
  });
}
