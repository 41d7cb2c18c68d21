import { SnapshotRecord } from "@steppe/proto";
import { SnapshotRecords } from "../snapshot-records.ts";

/** A snapshot as a faulty writer makes it. `edit` may change a record, or return false to leave it out. */
export function rewriteSnapshot(
  snapshot: Uint8Array,
  edit: (record: NonNullable<SnapshotRecord["Kind"]>) => boolean | undefined,
): Uint8Array {
  const records: Uint8Array[] = [];
  for (const { Kind } of new SnapshotRecords().read(snapshot)) {
    if (Kind === undefined || edit(Kind) === false) continue;
    if (Kind.$case === "End") Kind.value.Records = records.length;
    const framed = Buffer.concat([Buffer.alloc(4), SnapshotRecord.encode({ Kind }).finish()]);
    framed.writeUInt32BE(framed.length - 4);
    records.push(framed);
  }
  return Buffer.concat(records);
}
