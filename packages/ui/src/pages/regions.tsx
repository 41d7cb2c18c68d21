import { useComposeContainers } from "../api/compose.ts";
import { cluster, controlsProblem } from "../api/faults.ts";
import { agentLostSince, isUnreachable } from "../api/region-states.ts";
import { about, noteServers } from "../api/regions.ts";
import { api, quietApi } from "../api/request.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { Problem } from "../parts/problem.tsx";
import { useRegionNames } from "../parts/region-choice.tsx";
import { OutsideRegions } from "./regions/compose-list.tsx";
import { Faults } from "./regions/faults.tsx";
import { RegionCard } from "./regions/region-card.tsx";
import { OtherServers } from "./regions/region-controls.tsx";
import { RegionMap } from "./regions/region-map.tsx";

/** All regions side by side, and what is between them. */
export function Regions() {
  const members = useLoaded("members", readMembers, { topics: ["Node"], everyMs: 2000 });
  const jobs = useLoaded("moved jobs", (signal) => quietApi.call("GET /v1/jobs/regions", { namespace: "*", signal }), {
    everyMs: 3000,
  });
  const compose = useComposeContainers();
  const known = (members.value ?? []).filter(({ Status }) => Status !== "left");
  const sorted = [...new Set([...useRegionNames(), ...(cluster.value?.regions.map(({ name }) => name) ?? [])])].sort();
  const others = sorted.filter((name) => name !== about.value.Region);
  const isLost = agentLostSince.value !== undefined;
  const isAlone = !isLost && others.length > 0 && others.every(isUnreachable);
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
            jobs={jobs.error || isLost ? [] : (jobs.value ?? [])}
            containers={compose.rows.filter(({ service }) => service.region === name)}
            isAlone={isAlone && name === about.value.Region}
            isClusterKnown={isLost || (members.value ?? members.error) !== undefined}
          />
        ))}
        <OutsideRegions containers={compose.rows.filter(({ service }) => service.region === undefined)} />
      </div>
      <div class="beside">
        <RegionMap names={sorted} />
        <Faults />
        <NoFaults />
      </div>
    </>
  );
}

async function readMembers(signal: AbortSignal) {
  const { Members } = await api.call("GET /v1/agent/members", { signal });
  noteServers(Members);
  return Members;
}

/** Why a local cluster's page has no fault controls. */
function NoFaults() {
  if (controlsProblem.value === undefined) return null;
  return (
    <section class="card" aria-label="Faults">
      <h2>Faults</h2>
      {controlsProblem.value === "refused" ? (
        <p>
          To see and inject faults, sign in with the management token that <code>steppe cluster status</code> prints.
        </p>
      ) : (
        <p>
          The cluster's control API does not answer this browser. To see and inject faults, open the UI on the cluster's
          machine, as the user who started it. Check it with <code>steppe cluster status</code>.
        </p>
      )}
    </section>
  );
}
