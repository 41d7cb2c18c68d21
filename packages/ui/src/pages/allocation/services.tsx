import type { Allocation } from "@steppe/api-client";
import { eventTopic } from "../../api/changes.ts";
import { readBody } from "../../api/read.ts";
import { api } from "../../api/request.ts";
import { useLoaded } from "../../api/use-loaded.ts";
import { Badge } from "../../parts/badge.tsx";
import { Table } from "../../parts/table.tsx";

export function Ports({ allocation }: { readonly allocation: Allocation }) {
  const ports = allocation.AllocatedResources?.Shared?.Ports ?? [];
  if (ports.length === 0) return null;
  return (
    <section class="card" aria-labelledby="ports">
      <h2 id="ports">Ports</h2>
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
    async (signal) => {
      const [services, checks] = await Promise.all([
        readBody("GET /v1/allocation/{id}/services", { id: ID, region, signal }),
        ClientStatus === "running"
          ? api.call("GET /v1/client/allocation/{id}/checks", { id: ID, region, signal })
          : undefined,
      ]);
      return { services, checks: Object.values(checks ?? {}) };
    },
    { region, topics: [eventTopic("Service", ID)], everyMs: 10_000 },
  );
  const { services = [], checks = [] } = loaded.value ?? {};
  if (services.length === 0) return null;
  return (
    <section class="card" aria-labelledby="services">
      <h2 id="services">Services</h2>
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
                    {check.Check} <Badge status={check.Status} />
                  </div>
                ))}
            </td>
          </tr>
        ))}
      </Table>
    </section>
  );
}
