import { counted } from "@steppe/model/text";
import { to } from "../../address.ts";
import { type ContainerRow, describePorts } from "../../compose.ts";
import { Badge, toneOf } from "../../parts/badge.tsx";
import { Revive } from "../../parts/revive.tsx";

interface Props {
  readonly containers: readonly ContainerRow[];
}

/** The containers of the Compose services on one card. */
export function ComposeList({ containers }: Props) {
  if (containers.length === 0) return null;
  return (
    <>
      <h3>Compose services</h3>
      <ul class="servers containers" aria-label="Compose services">
        {containers.map(({ name, service, state, isHeld, container: { machine, restarts = 0 } }) => (
          <li key={name}>
            <span class={`dot ${toneOf(state)}`} />
            <a href={to(["compose", name])}>{name}</a> <Badge status={state} />{" "}
            {restarts > 0 && <Badge status="restarting">{counted(restarts, "restart")}</Badge>}{" "}
            {service.published.length > 0 && (
              <span class="faint">
                {service.published.length === 1 ? "port" : "ports"} {describePorts(service)}
              </span>
            )}
            {isHeld && machine && <Revive target={machine} name={name} state={state} />}
          </li>
        ))}
      </ul>
    </>
  );
}

export function OutsideRegions({ containers }: Props) {
  if (containers.length === 0) return null;
  return (
    <section class="card region" aria-label="No region">
      <header>
        <h2 class="faint">No region</h2>
      </header>
      <ComposeList containers={containers} />
      <p class="faint">
        Outside all faults. To give a service a region, set its label <code>steppe.region</code>, or pass{" "}
        <code class="nowrap">-compose-regions</code>.
      </p>
    </section>
  );
}
