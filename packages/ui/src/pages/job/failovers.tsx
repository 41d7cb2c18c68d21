import type { Int64, JobRegions } from "@steppe/api-client";
import { listed } from "../../listed.ts";
import { namesOf } from "../../multiregion.ts";
import { Badge } from "../../parts/badge.tsx";
import { Table } from "../../parts/table.tsx";
import { At, durationText } from "../../parts/times.tsx";

const HEADS = ["Region", "Reason", "Lost", "Covered", "Taken over by", "Returned", "Ended"];

/** The job's failovers, newest first. */
export function Failovers({ job }: { readonly job: JobRegions }) {
  const history = job.FailoverHistory ?? [];
  const unread = namesOf((job.Regions ?? []).filter(({ Contact }) => Contact === "unreadable"));
  const at = (ns: Int64) => (ns > 0 ? <At ns={ns} /> : "–");
  return (
    <section class="card" aria-labelledby="failovers">
      <h2 id="failovers">Failovers</h2>
      {unread.length > 0 && <p class="warn">The records of {listed(unread)} could not be read.</p>}
      {history.length === 0 ? (
        <p class="faint">None is recorded.</p>
      ) : (
        <Table heads={HEADS}>
          {history.toReversed().map(({ Region, Reason, LostTime, CoverTime, TakenOverBy, ReturnTime, EndTime }) => (
            <tr key={`${Region} ${CoverTime}`}>
              <td>{Region}</td>
              <td>{Reason}</td>
              <td>{at(LostTime)}</td>
              <td>{at(CoverTime)}</td>
              <td>{TakenOverBy?.join(", ") || (unread.length > 0 ? "unknown" : "no region")}</td>
              <td>{at(ReturnTime)}</td>
              <td>
                {EndTime > 0 ? (
                  <>
                    <At ns={EndTime} />{" "}
                    <span class="faint">after {durationText((Number(EndTime) - Number(CoverTime)) / 1e6)}</span>
                  </>
                ) : (
                  <Badge status="covering">in progress</Badge>
                )}
              </td>
            </tr>
          ))}
        </Table>
      )}
    </section>
  );
}
