import { TEST_WRITES_PATH } from "@steppe/cluster/operations";
import { address, choose, to, toVariable } from "../address.ts";
import { useMayBePartial } from "../api/own-token.ts";
import { read } from "../api/read.ts";
import { about } from "../api/regions.ts";
import { EVERYWHERE } from "../api/request.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { Copied } from "../parts/copied.tsx";
import { Missing } from "../parts/missing.tsx";
import { PageButtons, usePages } from "../parts/pages.tsx";
import { Problem } from "../parts/problem.tsx";
import { RegionChoice, useRegionNames } from "../parts/region-choice.tsx";
import { Search } from "../parts/search.tsx";
import { Table } from "../parts/table.tsx";
import { Ago } from "../parts/times.tsx";
import { NewVariable, Variable } from "./variable.tsx";

/** What jobs and people keep in each region; `variables/PATH` shows one, and `?new` makes one. */
export function Variables() {
  const { path, query } = address.value;
  const region = query.get("region") ?? "";
  const name = path.slice(1).join("/");
  if (name === "") return query.has("new") ? <NewVariable /> : <List region={region} />;
  const place = { region: region || about.value.Region, namespace: query.get("namespace") || "default", path: name };
  return <Variable key={`${place.region} ${place.namespace} ${name}`} {...place} />;
}

function List({ region }: { readonly region: string }) {
  const prefix = address.value.query.get("prefix") ?? "";
  const key = `variables ${region} ${prefix}`;
  const pages = usePages(key);
  const isPartial = useMayBePartial();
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
        {loaded.value && body.length === 0 && (
          <p class="faint">No variables found{isPartial && " that your token may list"}.</p>
        )}
        {body.length > 0 && (
          <Table heads={["Path", "Region", "Namespace", "Modified"]}>
            {body.map(({ Path, Region = region, Namespace, ModifyTime }) => (
              <tr key={`${Region} ${Namespace} ${Path}`}>
                <td>
                  <a href={toVariable({ region: Region, namespace: Namespace }, Path)}>{Path}</a>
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
