import { useSignal } from "@preact/signals";
import type { Int64, JobRegions, SingletonStatus } from "@steppe/api-client";
import type { JobName } from "../../address.ts";
import { handOver } from "../../api/job.ts";
import { isAgentLost } from "../../api/read.ts";
import { Action } from "../../parts/action.tsx";
import { Badge } from "../../parts/badge.tsx";
import { Facts } from "../../parts/facts.tsx";
import { Table } from "../../parts/table.tsx";
import { Ago, At } from "../../parts/times.tsx";
import { placeText } from "../../place.ts";

interface SingletonProps {
  readonly name: JobName;
  readonly job: JobRegions;
  readonly singleton: SingletonStatus;
  readonly reload: () => void;
}

/** Who holds a singleton's lease, and how each region has voted. */
export function Singleton({ name, job, singleton, reload }: SingletonProps) {
  const { Status, Holder, Epoch, Reason, Since, Voters, Missed } = singleton;
  return (
    <section class="card" aria-labelledby="singleton">
      <div class="title">
        <h2 id="singleton">Singleton</h2>
        <Badge status={isAgentLost() ? "unknown" : Status} />
        <Handover key={Epoch} name={name} job={job} singleton={singleton} reload={reload} />
      </div>
      <Facts
        of={{
          [["free", "unknown"].includes(Status) ? "Last holder" : "Holder"]: Holder,
          Epoch: Epoch > 0 ? Epoch : undefined,
          Since: Since > 0 ? <Ago ns={Since} /> : undefined,
          Reason,
        }}
      />
      <Table heads={["Voter", "Vote", "For", ">Epoch", "Cannot take over"]}>
        {Voters?.map((it) => (
          <tr key={it.Region}>
            <td>{it.Region}</td>
            <td>
              <Badge status={isAgentLost() ? "unknown" : it.Status} />
            </td>
            <td>{it.Holder || "–"}</td>
            <td class="right">{it.Epoch || "–"}</td>
            <td>{it.Obstacle || "–"}</td>
          </tr>
        ))}
      </Table>
      <ul class="notes">
        {Missed?.map(({ From, To, Reason }) => (
          <li key={`${From} ${Reason}`} class="warn">
            <strong>
              {From === To
                ? `Missed the launch at ${timeOf(From)}`
                : `Missed the launches from ${timeOf(From)} to ${timeOf(To)}`}
              :
            </strong>{" "}
            {Reason}
          </li>
        ))}
      </ul>
      {job.LeaseHistory && job.LeaseHistory.length > 0 && (
        <>
          <h3>Leases</h3>
          <Table heads={["Acquired", "By", ">Epoch", "Reason", "Given up because"]}>
            {job.LeaseHistory.toReversed().map((it) => (
              <tr key={it.Epoch}>
                <td>
                  <At ns={it.Time} />
                </td>
                <td>{it.Holder}</td>
                <td class="right">{it.Epoch}</td>
                <td class="sentence">{it.Reason}</td>
                <td class="sentence">{it.EndReason || "–"}</td>
              </tr>
            ))}
          </Table>
        </>
      )}
    </section>
  );
}

const timeOf = (ns: Int64): string => new Date(Number(ns) / 1e6).toLocaleString();

function Handover({ name, job, singleton: { Status, Holder }, reload }: SingletonProps) {
  const to = useSignal("");
  const others = (job.Regions ?? []).filter(({ Region }) => Region !== Holder);
  const run = async () => {
    await handOver(name, to.value);
    reload();
  };
  return (
    <span class="buttons">
      <select
        aria-label="Successor"
        value={to.value}
        onChange={({ currentTarget }) => {
          to.value = currentTarget.value;
        }}
      >
        <option value="">next region</option>
        {others.map(({ Region }) => (
          <option key={Region}>{Region}</option>
        ))}
      </select>
      <Action
        run={run}
        confirm={`Stop ${name.id} in ${placeText({ ...name, region: Holder })}, and then start it in ${to.value || "the next region"}?`}
        disabled={Status !== "held"}
      >
        Hand over
      </Action>
    </span>
  );
}
