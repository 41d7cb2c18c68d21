import type { Allocation } from "@steppe/api-client";
import { eventTopic } from "../../api/changes.ts";
import { readBody } from "../../api/read.ts";
import { api } from "../../api/request.ts";
import { useLoaded } from "../../api/use-loaded.ts";
import { Badge } from "../../parts/badge.tsx";
import { Problem } from "../../parts/problem.tsx";
import { Table } from "../../parts/table.tsx";
import { hasEnded } from "./ended.ts";

/** No event announces a check's result. */
const CHECKS_MS = 5000;

export function Ports({ allocation }: { readonly allocation: Allocation }) {
  const ports = allocation.AllocatedResources?.Shared?.Ports ?? [];
  if (ports.length === 0) return null;
  return (
    <section class="card" aria-labelledby="ports">
      <h2 id="ports">{hasEnded(allocation) ? "Former ports" : "Ports"}</h2>
      <Table heads={["Label", "Host address", "Mapped port"]}>
        {ports.map(({ Label, HostIP, Value, To }) => (
          <tr key={Label}>
            <td>{Label}</td>
            <td>
              <code>
                {HostIP}:{Value}
              </code>
            </td>
            <td>{To > 0 ? To : Value}</td>
          </tr>
        ))}
      </Table>
    </section>
  );
}

interface ServicesProps {
  readonly region: string;
  readonly allocation: Allocation;
}

/** What it offers, and what its checks answered last. */
export function Services({ region, allocation: { ID, ClientStatus } }: ServicesProps) {
  const loaded = useLoaded(
    `services ${ID} ${ClientStatus}`,
    (signal) => readBody("GET /v1/allocation/{id}/services", { id: ID, region, signal }),
    { region, topics: [eventTopic("Service", ID)] },
  );
  const { value: services = [] } = loaded;
  const isChecked = ClientStatus === "running" && services.length > 0;
  const results = useLoaded(
    `checks ${ID} ${isChecked}`,
    async (signal) =>
      isChecked ? await api.call("GET /v1/client/allocation/{id}/checks", { id: ID, region, signal }) : {},
    { region, topics: [eventTopic("Service", ID)], everyMs: CHECKS_MS },
  );
  const checks = Object.values(results.value ?? {});
  if (services.length === 0) return null;
  return (
    <section class="card" aria-labelledby="services">
      <h2 id="services">Services</h2>
      {results.error && <Problem of={results} what="the checks" gone="The node no longer runs the checks." />}
      <Table heads={["Service", "Address", "Tags", "Checks"]}>
        {services.map(({ ID: id, ServiceName, Address, Port, Tags }) => (
          <tr key={id}>
            <td>{ServiceName}</td>
            <td>
              <code>
                {Address}:{Port}
              </code>
            </td>
            <td>{(Tags ?? []).join(", ")}</td>
            <td>
              {checks
                .filter(({ Service }) => Service === ServiceName)
                .map((check) => (
                  <div key={check.ID} title={check.Output}>
                    {check.Check} <Badge status={results.error ? "unknown" : check.Status} />
                  </div>
                ))}
            </td>
          </tr>
        ))}
      </Table>
    </section>
  );
}
