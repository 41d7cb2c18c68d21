import { address, to, toJob } from "../address.ts";
import { cluster } from "../api/faults.ts";
import { isOld, read } from "../api/read.ts";
import { isUnreachable } from "../api/region-states.ts";
import { EVERYWHERE } from "../api/request.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { Badge } from "../parts/badge.tsx";
import { Copied } from "../parts/copied.tsx";
import { Missing } from "../parts/missing.tsx";
import { Problem } from "../parts/problem.tsx";
import { Table } from "../parts/table.tsx";
import { ComposeTable } from "./compose.tsx";

/** What jobs offer, in all regions; `services/NAME` shows where. A local cluster's Compose services come first. */
export function Services() {
  const { path, query } = address.value;
  const [, name] = path;
  if (name !== undefined) return <Places name={name} namespace={query.get("namespace") || "default"} />;
  return <List />;
}

function regionText(region: string): string {
  return isUnreachable(region) ? `${region} (unreachable)` : region;
}

function List() {
  const hasCompose = Boolean(cluster.value?.composeServices?.length);
  const loaded = useLoaded(
    "services",
    (signal) => read("GET /v1/services", { region: EVERYWHERE, namespace: "*", signal }),
    { topics: ["Service"] },
  );
  const { body = [], missing } = loaded.value ?? {};
  const rows = body.flatMap(({ Region, Namespace, Services: own }) => own.map((it) => ({ Region, Namespace, ...it })));
  const named = Map.groupBy(rows, ({ Namespace, ServiceName }) => `${Namespace}/${ServiceName}`);
  return (
    <>
      <h1>Services</h1>
      {hasCompose && <ComposeTable />}
      <section class="card" aria-label="Services">
        {hasCompose && <h2>Services of jobs</h2>}
        <Problem of={loaded} what="the services" />
        <Missing regions={missing} />
        <Copied />
        {loaded.value && rows.length === 0 && (
          <p class="faint">{hasCompose ? "No job has registered a service." : "No services are registered."}</p>
        )}
        {rows.length > 0 && (
          <Table heads={["Service", "Namespace", "Regions", "Tags"]}>
            {[...named].map(([key, places]) => {
              const { ServiceName = "", Namespace = "" } = places[0] ?? {};
              return (
                <tr key={key}>
                  <td>
                    <a href={to(["services", ServiceName], { namespace: Namespace })}>{ServiceName}</a>
                  </td>
                  <td>{Namespace}</td>
                  <td>{places.map(({ Region = "" }) => regionText(Region)).join(", ")}</td>
                  <td>{[...new Set(places.flatMap(({ Tags }) => Tags ?? []))].join(", ")}</td>
                </tr>
              );
            })}
          </Table>
        )}
      </section>
    </>
  );
}

function Places({ name, namespace }: { readonly name: string; readonly namespace: string }) {
  const loaded = useLoaded(
    `service ${namespace} ${name}`,
    async (signal) => {
      const options = { id: name, region: EVERYWHERE, namespace, signal };
      const all = await read("GET /v1/service/{id}", options);
      return { ...all, passing: await read("GET /v1/service/{id}", { ...options, query: { passing: true } }) };
    },
    // No event announces check results.
    { topics: ["Service"], everyMs: 3000 },
  );
  const { body = [], missing, passing } = loaded.value ?? {};
  const passingIds = new Set(passing?.body.map(({ ID }) => ID));
  const healthOf = (region: string, id: string) => {
    if (isOld(region) || passing?.missing.includes(region)) return <Badge status="unknown" />;
    return passingIds.has(id) ? <Badge status="passing" /> : <Badge status="failing">not passing</Badge>;
  };
  return (
    <>
      <h1>{name}</h1>
      <section class="card" aria-label="Instances">
        <Problem of={loaded} what="the service" />
        <Missing regions={missing} />
        <Copied />
        {loaded.value && body.length === 0 && <p class="faint">This service has no instances.</p>}
        {body.length > 0 && (
          <Table heads={["Address", "Health", "Region", "Job", "Allocation", "Tags"]}>
            {body.map(({ ID, Region = "", Address, Port, JobID, AllocID, Tags }) => (
              <tr key={`${Region} ${ID}`}>
                <td>
                  <code>
                    {Address}:{Port}
                  </code>
                </td>
                <td>{healthOf(Region, ID)}</td>
                <td>{regionText(Region)}</td>
                <td>
                  <a href={toJob({ region: Region, namespace, id: JobID })}>{JobID}</a>
                </td>
                <td>
                  <a href={to(["allocations", AllocID], { region: Region })}>
                    <code>{AllocID.slice(0, 8)}</code>
                  </a>
                </td>
                <td>{(Tags ?? []).join(", ")}</td>
              </tr>
            ))}
          </Table>
        )}
      </section>
    </>
  );
}
