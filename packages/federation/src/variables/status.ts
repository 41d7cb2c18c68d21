// The replication status of one version of a variable, based only on what each region has just reported. Pure.
import { quote } from "@steppe/model";
import type { VariableInspectResponse, VariableRegionStatus, VariableStatus, VariableVersion } from "@steppe/proto";
import { isNewer } from "@steppe/state";

/** A region's response, or why there is none. */
export type Inspected =
  | { readonly region: string; readonly found: VariableInspectResponse }
  | { readonly region: string; readonly found?: undefined; readonly problem: string };

export function variableStatusOf(version: VariableVersion, regions: readonly Inspected[]): VariableStatus {
  const { Namespace, Path, Origin } = version;
  const Regions = regions.map((it): VariableRegionStatus => {
    const [Status, StatusDescription = ""] = it.found
      ? statusIn(it.region, it.found, version)
      : ["unknown", it.problem];
    return { Region: it.region, Keeps: version.Regions.includes(it.region), Status, StatusDescription };
  });
  return { Namespace, Path, Origin, Deleted: version.Regions.length === 0, Regions };
}

function statusIn(
  region: string,
  { Version: theirs, Exists, Unreadable, HasNamespace }: VariableInspectResponse,
  version: VariableVersion,
): [status: string, description?: string] {
  const keeps = version.Regions.includes(region);
  if (theirs !== undefined && isNewer(theirs, version))
    return ["newer", `it has a later change, made in region ${quote(theirs.Origin)}`];
  if (theirs?.ID === version.ID) {
    if (!keeps || !Exists) return ["deleted", Exists ? "it has a variable of its own at this path" : ""];
    return Unreadable ? ["unreadable", "its key is lost; see `steppe operator keyring status`"] : ["current"];
  }
  if (keeps && !HasNamespace) return ["pending", `it has no namespace ${quote(version.Namespace)}`];
  if (!Exists) return [keeps ? "pending" : "deleted", keeps ? "it does not have the variable" : ""];
  return ["pending", theirs?.Regions.includes(region) ? "it has an older version" : "it has a variable of its own"];
}
