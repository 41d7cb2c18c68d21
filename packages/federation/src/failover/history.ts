// The history of a job's failovers: what each region records, and how the regions' records become one list. Pure.
import { FailoverRecord, type JobFailover, type RegionRecord } from "@steppe/proto";

/**
 * History records kept per job and region. They are part of the job's `JobFailover`, so every change of it writes them
 * to the log again.
 */
const KEPT = 10;

export interface Moment {
  /** This region. */
  readonly region: string;
  readonly records: ReadonlyMap<string, RegionRecord>;
  /** Unix nanoseconds. */
  readonly now: number;
}

/**
 * Updates the history in this region's failover decision for a job, from the decision's `Covers` (the regions whose
 * instances run elsewhere) and from those regions' recorded reachability. A lost region's return does not change the
 * decision, and is stored only with the next change, so code that reads the history calls this function too.
 */
export function historyOf({ Covers, Extra, History }: JobFailover, { region, records, now }: Moment): FailoverRecord[] {
  const isOpen = (record: FailoverRecord) => record.EndTime === 0;
  const begun = Covers.filter(({ Region }) => !History.some((it) => isOpen(it) && it.Region === Region)).map(
    ({ Region, Reason, Since }) => FailoverRecord.create({ Region, Reason, CoverTime: Since }),
  );
  const updated = (record: FailoverRecord): FailoverRecord => {
    const { Unreachable = false, Since = 0 } = records.get(record.Region) ?? {};
    const isOver = !Covers.some(({ Region }) => Region === record.Region);
    const isOwnDrain = record.Region === region;
    const ReturnTime = !Unreachable && Since > record.CoverTime ? Since : 0;
    return {
      ...record,
      LostTime: record.LostTime || (Unreachable ? Since : 0),
      ReturnTime: isOwnDrain && isOver && !records.get(region)?.Draining ? now : ReturnTime,
      EndTime: isOver ? now : 0,
      TakenOverBy: !isOver && !isOwnDrain && Extra.some(({ Count }) => Count > 0) ? [region] : record.TakenOverBy,
    };
  };
  const all = [...History, ...begun].map((it) => (isOpen(it) ? updated(it) : it));
  return all.filter((it, n) => isOpen(it) || n >= all.length - KEPT);
}

/** Merges the regions' records, oldest first. Overlapping records about the same region are one failover. */
export function joinHistories(records: readonly FailoverRecord[]): FailoverRecord[] {
  const joined: FailoverRecord[] = [];
  for (const next of records.toSorted((a, b) => a.CoverTime - b.CoverTime)) {
    const last = joined.findLast(({ Region }) => Region === next.Region);
    if (last === undefined || (last.EndTime > 0 && last.EndTime < next.CoverTime)) {
      joined.push({ ...next });
      continue;
    }
    last.LostTime ||= next.LostTime;
    // Use the earliest time at which any region saw the lost region return, since a later observer may have been
    // partitioned itself. But a takeover that began after that return means that the region was lost again.
    const earlier = last.ReturnTime > next.CoverTime ? last.ReturnTime : 0;
    last.ReturnTime = Math.min(earlier || next.ReturnTime, next.ReturnTime || earlier);
    last.EndTime = last.EndTime && next.EndTime && Math.max(last.EndTime, next.EndTime);
    last.TakenOverBy = [...new Set([...last.TakenOverBy, ...next.TakenOverBy])].sort();
  }
  return joined;
}
