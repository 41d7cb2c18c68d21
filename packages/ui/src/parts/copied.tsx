import { partitionHiding } from "../api/faults.ts";
import { copies } from "../api/read.ts";
import { isUnreachable } from "../api/region-states.ts";
import { EVERYWHERE } from "../api/request.ts";
import { Ago } from "./times.tsx";

/** Says that a region is shown from a copy, and how old that is. By default it covers all regions. */
export function Copied({ region = EVERYWHERE }: { readonly region?: string }) {
  return (
    <>
      {[...copies.value].map(
        ([name, copyMs]) =>
          [EVERYWHERE, name].includes(region) && (
            <p key={name} class="notice">
              Region {name} {absenceText(name)}. Showing data from its read replica, last updated <Ago ms={copyMs} />.
            </p>
          ),
      )}
    </>
  );
}

function absenceText(region: string): string {
  if (!isUnreachable(region)) return "did not answer";
  const partitioned = partitionHiding(region);
  return partitioned === undefined ? "is unreachable" : `is not visible, because ${partitioned} is partitioned`;
}
