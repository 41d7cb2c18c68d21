import { to } from "../../address.ts";
import { quietApi } from "../../api/request.ts";
import { useLoaded } from "../../api/use-loaded.ts";
import { NodeState } from "../../parts/node-state.tsx";

const SHOWN = 5;

/** The nodes that count as ready, but take no allocations. A draining node is ineligible too. */
export function ClosedNodes({ region }: { readonly region: string }) {
  const query = { filter: 'Status == "ready" and SchedulingEligibility != "eligible"', per_page: SHOWN };
  const { value, error } = useLoaded(
    `closed nodes ${region}`,
    (signal) => quietApi.reply("GET /v1/nodes", { region, query, signal }),
    { region, topics: ["Node"] },
  );
  if (error !== undefined || !value?.body.length) return null;
  return (
    <>
      <h3>Nodes that take no allocations</h3>
      <ul class="servers" aria-label={`Nodes of ${region} that take no allocations`}>
        {value.body.map((node) => (
          <li key={node.ID}>
            <a href={to(["clients", node.ID], { region })}>{node.Name}</a>{" "}
            <NodeState region={region} node={node} withRegion={false} />
          </li>
        ))}
        {value.nextToken !== "" && (
          <li>
            <a href={to(["clients"], { region, status: "ineligible" })}>and more</a>
          </li>
        )}
      </ul>
    </>
  );
}
