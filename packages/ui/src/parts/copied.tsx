import { partitionHiding } from "../api/faults.ts";
import { darkRegions } from "../api/read.ts";
import { EVERYWHERE } from "../api/request.ts";
import { Ago } from "./times.tsx";

/** Says that a region is shown from a copy, and how old that is. By default it covers all regions. */
export function Copied({ region = EVERYWHERE }: { readonly region?: string }) {
  return (
    <>
      {[...darkRegions.value].map(
        ([name, copyMs]) =>
          copyMs !== undefined &&
          [EVERYWHERE, name].includes(region) && (
            <p key={name} class="notice">
              Region {name} is {absenceText(name)}. Showing data from its read replica, last updated <Ago ms={copyMs} />
              .
            </p>
          ),
      )}
    </>
  );
}

function absenceText(region: string): string {
  const partitioned = partitionHiding(region);
  return partitioned === undefined ? "unreachable" : `not visible, because ${partitioned} is partitioned`;
}
