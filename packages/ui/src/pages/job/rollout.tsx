import type { Deployment, JobRegions } from "@steppe/api-client";
import type { JobName } from "../../address.ts";
import { isDark, statusIn } from "../../api/read.ts";
import { api } from "../../api/request.ts";
import { ACTIVE_DEPLOYMENT } from "../../job-health.ts";
import { Action } from "../../parts/action.tsx";
import { Badge, toneOf } from "../../parts/badge.tsx";
import { Table } from "../../parts/table.tsx";
import { Ago } from "../../parts/times.tsx";
import { placeText } from "../../place.ts";
import { hereOrEverywhere } from "./reach.ts";

interface RolloutProps {
  readonly name: JobName;
  readonly deployment: Deployment;
  readonly overall: JobRegions | undefined;
  readonly reload: () => void;
}

/** The latest deployment, and what can be done to it while it goes on. */
export function Rollout({ name, deployment, overall, reload }: RolloutProps) {
  const { ID, JobVersion, Status, StatusDescription, CreateTime, TaskGroups } = deployment;
  const groups = Object.entries(TaskGroups ?? {});
  const isActive = ACTIVE_DEPLOYMENT.includes(Status) && !isDark(name.region);
  const waits = groups.some(([, { DesiredCanaries, Promoted }]) => DesiredCanaries > 0 && !Promoted);
  const isIdle = Boolean(overall?.Singleton) && groups.every(([, { DesiredTotal }]) => DesiredTotal === 0);
  const write =
    (action: "promote" | "pause" | "fail", more: object = {}) =>
    async () => {
      await api.call(`PUT /v1/deployment/${action}/{id}`, { ...name, id: ID, body: { DeploymentID: ID, ...more } });
      reload();
    };
  const promote = (Global: boolean) => write("promote", { All: true, Global })();
  const status = statusIn(name.region, Status);
  const verb = Status === "paused" ? "Resume" : "Pause";
  const where = overall ? ` in ${name.region}` : "";
  const others = overall ? " The job's on_failure decides what the other regions do." : "";
  return (
    <section class="card" aria-labelledby="rollout">
      <div class="title">
        <h2 id="rollout">Deployment of version {JobVersion}</h2>
        <Badge status={status} tone={status === "running" ? "busy" : toneOf(status)} />
        {isActive && (
          <span key={ID} class="buttons">
            {waits && (
              <Action tone="main" {...hereOrEverywhere("Promote the canaries", name, overall, promote)}>
                Promote canaries
              </Action>
            )}
            <Action
              key={verb}
              confirm={`${verb} the deployment in ${placeText(name)}?`}
              run={write("pause", { Pause: verb === "Pause" })}
            >
              {verb}
              {where}
            </Action>
            <Action
              tone="danger"
              confirm={`Mark the deployment in ${placeText(name)} as failed?${others}`}
              run={write("fail")}
            >
              Fail{where}
            </Action>
          </span>
        )}
      </div>
      <p class="faint">
        {StatusDescription}. Started <Ago ns={CreateTime} />.
      </p>
      {isIdle ? (
        <p>This region did not hold the lease then, so it had nothing to deploy.</p>
      ) : (
        <Table heads={["Task group", ">Desired", ">Placed", ">Healthy", ">Unhealthy", ">Canaries", "Promoted"]}>
          {groups.map(([group, state]) => (
            <tr key={group}>
              <td>{group}</td>
              <td class="right">{state.DesiredTotal}</td>
              <td class="right">{state.PlacedAllocs}</td>
              <td class="right">{state.HealthyAllocs}</td>
              <td class="right">{state.UnhealthyAllocs}</td>
              <td class="right">
                {(state.PlacedCanaries ?? []).length} of {state.DesiredCanaries}
              </td>
              <td>{state.DesiredCanaries === 0 ? "–" : state.Promoted ? "yes" : "no"}</td>
            </tr>
          ))}
        </Table>
      )}
    </section>
  );
}
