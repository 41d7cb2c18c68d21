import { useComposeContainers } from "../api/compose.ts";
import { cluster } from "../api/faults.ts";
import { api, quietApi } from "../api/request.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { Problem } from "../parts/problem.tsx";
import { about, regions } from "../regions.ts";
import { OutsideRegions } from "./regions/compose-list.tsx";
import { Faults } from "./regions/faults.tsx";
import { RegionCard } from "./regions/region-card.tsx";
import { OtherServers } from "./regions/region-controls.tsx";
import { RegionMap } from "./regions/region-map.tsx";

/** All regions side by side, and what is between them. */
export function Regions() {
  const members = useLoaded("members", (signal) => api.call("GET /v1/agent/members", { signal }), {
    topics: ["Node"],
    everyMs: 2000,
  });
  const stored = useLoaded("regions", (signal) => quietApi.call("GET /v1/operator/regions", { signal }), {
    topics: [],
    everyMs: 2000,
  });
  const statuses = useLoaded("statuses", (signal) => quietApi.call("GET /v1/operator/regions/status", { signal }), {
    everyMs: 2000,
  });
  const jobs = useLoaded("moved jobs", (signal) => quietApi.call("GET /v1/jobs/regions", { namespace: "*", signal }), {
    everyMs: 3000,
  });
  const compose = useComposeContainers();
  const known = (members.value?.Members ?? []).filter(({ Status }) => Status !== "left");
  // Until it is known which there are, those of the last visit.
  const names = stored.value?.map(({ Name }) => Name) ?? [...regions.value.keys()];
  const sorted = [...new Set([...names, ...(cluster.value?.regions.map(({ name }) => name) ?? [])])].sort();
  const others = statuses.error ? [] : (statuses.value ?? []).filter(({ Name }) => Name !== about.value.Region);
  const isAlone = others.length > 0 && others.every(({ Reachable }) => !Reachable);
  return (
    <>
      <h1>Regions</h1>
      <OtherServers />
      <Problem of={members} what="the servers" />
      {compose.error && <Problem of={compose} what="the Compose containers" />}
      <div class="cards">
        {sorted.map((name) => (
          <RegionCard
            key={name}
            name={name}
            members={known.filter(({ Tags }) => Tags.region === name)}
            status={
              sorted.length > 1 && !statuses.error ? statuses.value?.find(({ Name }) => Name === name) : undefined
            }
            jobs={jobs.error ? [] : (jobs.value ?? [])}
            containers={compose.rows.filter(({ service }) => service.region === name)}
            isAlone={isAlone && name === about.value.Region}
            reload={statuses.reload}
          />
        ))}
        <OutsideRegions containers={compose.rows.filter(({ service }) => service.region === undefined)} />
      </div>
      <div class="beside">
        <RegionMap names={sorted} />
        <Faults />
      </div>
    </>
  );
}
