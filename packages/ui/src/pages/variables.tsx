import { useSignal } from "@preact/signals";
import { ApiError } from "@steppe/api-client";
import { TEST_WRITES_PATH } from "@steppe/cluster/operations";
import { address, choose, go, to } from "../address.ts";
import { read } from "../api/read.ts";
import { api, EVERYWHERE, quietApi } from "../api/request.ts";
import { useElsewhere } from "../api/use-elsewhere.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { Action } from "../parts/action.tsx";
import { Copied } from "../parts/copied.tsx";
import { Missing } from "../parts/missing.tsx";
import { PageButtons, usePages } from "../parts/pages.tsx";
import { Problem } from "../parts/problem.tsx";
import { RegionChoice, useRegionNames } from "../parts/region-choice.tsx";
import { Search } from "../parts/search.tsx";
import { Table } from "../parts/table.tsx";
import { Ago } from "../parts/times.tsx";
import { about } from "../regions.ts";

/** What jobs and people keep in each region; `variables/PATH` shows one, and `?new` makes one. */
export function Variables() {
  const { path, query } = address.value;
  const region = query.get("region") ?? "";
  const name = path.slice(1).join("/");
  if (name === "" && !query.has("new")) return <List region={region} />;
  const place = { region: region || about.value.Region, namespace: query.get("namespace") || "default", path: name };
  return <One key={`${place.region} ${place.namespace} ${name}`} {...place} />;
}

function List({ region }: { readonly region: string }) {
  const prefix = address.value.query.get("prefix") ?? "";
  const key = `variables ${region} ${prefix}`;
  const pages = usePages(key);
  const filter = prefix.startsWith(TEST_WRITES_PATH) ? "" : `Path not matches "^${TEST_WRITES_PATH}"`;
  const query = { namespace: "*", prefix, filter, per_page: 50, next_token: pages.token };
  const loaded = useLoaded(
    `${key} ${pages.token}`,
    (signal) => read("GET /v1/vars", { region: region || EVERYWHERE, query, signal }),
    { everyMs: 10_000 },
  );
  const { body = [], nextToken = "", missing } = loaded.value ?? {};
  return (
    <>
      <div class="title">
        <h1>Variables</h1>
        <a class="button main" href={to(["variables"], { region, new: "yes" })}>
          New variable
        </a>
      </div>
      <search class="filters">
        <Search label="Search by path prefix" value={prefix} onChange={(it) => choose({ prefix: it })} />
        <RegionChoice names={useRegionNames()} value={region} />
      </search>
      <section class="card" aria-label="Variables">
        <Problem of={loaded} what="the variables" />
        <Missing regions={missing} />
        <Copied region={region || EVERYWHERE} />
        {loaded.value && body.length === 0 && <p class="faint">No variables found.</p>}
        {body.length > 0 && (
          <Table heads={["Path", "Region", "Namespace", "Modified"]}>
            {body.map(({ Path, Region = region, Namespace, ModifyTime }) => (
              <tr key={`${Region} ${Namespace} ${Path}`}>
                <td>
                  <a href={to(["variables", ...Path.split("/")], { region: Region, namespace: Namespace })}>{Path}</a>
                </td>
                <td>{Region}</td>
                <td>{Namespace}</td>
                <td>
                  <Ago ns={ModifyTime} />
                </td>
              </tr>
            ))}
          </Table>
        )}
        <PageButtons pages={pages} nextToken={nextToken} what="the variables" />
      </section>
    </>
  );
}

interface Place {
  readonly region: string;
  readonly namespace: string;
  readonly path: string;
}

type Items = readonly (readonly [key: string, value: string])[];

function One({ region, namespace, path }: Place) {
  const loaded = useLoaded(`variable ${region} ${namespace} ${path}`, async (signal) => {
    if (path === "") return { items: [["", ""]] as Items, index: 0, regions: [region] };
    const options = { region, namespace, signal };
    const variable = await api.call("GET /v1/var/{id}", { ...options, id: path });
    const { Items, ModifyIndex: index, Regions: regions = [region] } = variable;
    return { items: Object.entries(Items ?? {}) as Items, index, regions };
  });
  useElsewhere(loaded, async (everywhere) => {
    const variables = await quietApi.call("GET /v1/vars", { ...everywhere, namespace, query: { prefix: path } });
    const found = variables.find(({ Path }) => Path === path);
    return found && to(["variables", ...path.split("/")], { region: found.Region, namespace });
  });
  return (
    <>
      <h1>{path || "New variable"}</h1>
      <Problem of={loaded} what="the variable" />
      {loaded.value && (
        <Form key={loaded.value.index} region={region} namespace={namespace} path={path} {...loaded.value} />
      )}
    </>
  );
}

/** `index`: what the check-and-set expected, which is 0 for a new variable. */
function conflictText(path: string, index: number): string {
  return index === 0
    ? `Variable ${path} already exists. Choose another path, or open it from the list.`
    : `Variable ${path} has changed since you opened it. Reload the page and try again.`;
}

/** Values are covered until somebody looks at them. */
function Form({
  region,
  namespace,
  path,
  items: first,
  index,
  regions,
}: Place & { readonly items: Items; readonly index: number; readonly regions: readonly string[] }) {
  const items = useSignal(first);
  const name = useSignal(path);
  const isOpen = useSignal(path === "");
  const set = (n: number, change: readonly [string, string]) => {
    items.value = items.value.with(n, change);
  };
  const target = { region, query: { namespace, cas: index } };
  // The body of a 409 is the stored variable with its values, which must not be shown as the reason.
  const explainConflict = (error: unknown) => {
    throw error instanceof ApiError && error.status === 409 ? new Error(conflictText(name.value, index)) : error;
  };
  const save = async () => {
    const Items = Object.fromEntries(items.value.filter(([key]) => key !== ""));
    const body = { Path: name.value, Namespace: namespace, Items };
    await api.call("PUT /v1/var/{id}", { ...target, id: name.value, body }).catch(explainConflict);
    go(["variables"], { region });
  };
  const remove = async () => {
    await api.call("DELETE /v1/var/{id}", { ...target, id: name.value }).catch(explainConflict);
    go(["variables"], { region });
  };
  return (
    <section class="card" aria-label="Items">
      {path === "" && (
        <label>
          Path, such as <code>nomad/jobs/web</code>
          <input
            value={name.value}
            spellcheck={false}
            onInput={({ currentTarget }) => (name.value = currentTarget.value)}
          />
        </label>
      )}
      {items.value.map(([key, value], n) => (
        <div key={n} class="pair">
          <input
            aria-label={`Key ${n + 1}`}
            placeholder="key"
            value={key}
            spellcheck={false}
            onInput={({ currentTarget }) => set(n, [currentTarget.value, value])}
          />
          <input
            aria-label={`Value ${n + 1}`}
            placeholder="value"
            class={isOpen.value ? "" : "covered"}
            autocomplete="off"
            spellcheck={false}
            value={value}
            onInput={({ currentTarget }) => set(n, [key, currentTarget.value])}
          />
        </div>
      ))}
      <p class="buttons">
        <Action tone="main" disabled={name.value === ""} run={save}>
          Save in {regions.join(", ")}
        </Action>
        <button type="button" onClick={() => (items.value = [...items.value, ["", ""]])}>
          Add item
        </button>
        <button type="button" aria-pressed={isOpen.value} onClick={() => (isOpen.value = !isOpen.value)}>
          {isOpen.value ? "Hide values" : "Show values"}
        </button>
        {path !== "" && (
          <Action
            tone="danger"
            confirm={`Delete ${path}${regions.length > 1 ? ` in ${regions.join(", ")}` : ""}?`}
            run={remove}
          >
            Delete
          </Action>
        )}
      </p>
    </section>
  );
}
