// The part of a variable's write that concerns other regions.
//
// The latest change wins. A change is stamped with the local region's time, raised above the variable's timestamp here
// and in each of its reachable regions. So clocks decide only between changes on different sides of a partition.

import { isDeepStrictEqual } from "node:util";
import { denied, variableName } from "@steppe/access";
import { variableSender } from "@steppe/federation";
import { own, quote, SteppeError } from "@steppe/model";
import { didYouMean } from "@steppe/model/did-you-mean";
import type { Variable, WriteVariable } from "@steppe/proto";
import type { StateView } from "@steppe/state";
import type { WriteCall } from "../calls.ts";
import type { Region } from "../region.ts";
import { briefly, type InspectedOrError, inspect } from "./ask.ts";
import { cipherOf } from "./cipher.ts";

/** The item that lists a variable's regions, for Nomad's clients, which cannot send the `Regions` field. */
export const REGIONS_ITEM = "steppe_regions";
/** Unlike other items, `steppe_regions` is stored unencrypted, so it may hold region names and no more. */
const REGIONS_ITEM_LENGTH_MAX = 1_024;

/** Normalizes `Regions`, from either that field or the `steppe_regions` item, which is removed from `Items`. */
export function withRegions(variable: Variable): Variable {
  const item = own(variable.Items, REGIONS_ITEM);
  const listed = namesOf(variable.Regions);
  if (item === undefined) return { ...variable, Regions: listed, RegionsItem: "" };
  if (item.length > REGIONS_ITEM_LENGTH_MAX) throw new SteppeError("invalid", `the item ${REGIONS_ITEM} is too long`);
  const Regions = namesOf(item.split(","));
  if (listed.length > 0 && listed.join() !== Regions.join())
    throw new SteppeError("invalid", `Regions and the item ${REGIONS_ITEM} name different regions; leave one out`);
  const { [REGIONS_ITEM]: _item, ...Items } = variable.Items;
  return { ...variable, Items, Regions, RegionsItem: item };
}

/** Whether the variable names no regions, and has never been replicated. */
export function isLocal({ Namespace, Path, Regions, Items }: Variable, { variables }: StateView): boolean {
  const namesRegions = Regions.length > 0 || own(Items, REGIONS_ITEM) !== undefined;
  return !namesRegions && variables.version(Namespace, Path) === undefined;
}

function namesOf(given: readonly string[]): string[] {
  const names = new Set(given.map((it) => it.trim()));
  if (names.has("")) throw new SteppeError("invalid", "the variable's list of regions has an empty name");
  return [...names].sort();
}

export interface Replication {
  readonly fields: Pick<WriteVariable, "Origin" | "After">;
  /**
   * Sends the committed write to the regions that responded when `prepareReplication` checked it. Never rejects: the
   * leader retries failed sends.
   */
  replicate(): Promise<void>;
}

/**
 * Before a write, asks the variable's other regions whether they permit it to the writer's token and can store it. An
 * unresponsive region does not block the write: a global token has the same policies in all regions, so the check in
 * this region is enough.
 */
export async function prepareReplication(
  variable: Variable,
  { Delete, CheckIndex }: Pick<WriteVariable, "Delete" | "CheckIndex">,
  call: WriteCall,
  here: Region,
): Promise<Replication> {
  const { view, config } = here;
  const { Namespace, Path, Regions: named } = variable;
  const kept = view.variables.get(Namespace, Path)?.Regions ?? [];
  if (named.length > 0) checkNames(named, kept, here);
  const others = [...new Set([...named, ...kept])].filter((it) => it !== config.region);
  if (others.length > 0 && call.access?.isLocal) throw denied("a global token is required for other regions");
  if (others.length > 0 && config.acl.enabled && config.acl.replicationToken === "")
    throw new SteppeError("refused", `replicated variables require acl.replication_token in region "${config.region}"`);
  const inspection = {
    Namespace,
    Path,
    AuthToken: call.options?.AuthToken ?? "",
    Capability: Delete ? "destroy" : "write",
  };
  const regions = await Promise.all(others.map((it) => inspect(it, inspection, here)));
  for (const it of regions) {
    if (it.error?.code === "permission-denied")
      throw new SteppeError("permission-denied", `region ${quote(it.region)}: ${it.error.message}`);
    if (!kept.includes(it.region)) checkAdded(it, CheckIndex);
  }
  // Set `Origin` (the writing region) even for a variable that is not replicated: a concurrent write may make it
  // replicated before this write is applied.
  const After = Math.max(0, ...regions.map(({ found }) => found?.Version?.Time ?? 0));
  return {
    fields: { Origin: call.access?.isLocal ? "" : config.region, After },
    async replicate() {
      const sender = variableSender(view, cipherOf(here), config.acl, here.forward);
      await Promise.allSettled(
        regions.map(
          ({ region, found }) =>
            found && briefly(here, region, (it) => sender.send(region, variable, found.Version, it)),
        ),
      );
    },
  };
}

function checkNames(named: readonly string[], kept: readonly string[], { config, regions }: Region): void {
  // A region that an operator removed may stay on the variable's list, so that a file that names it keeps working.
  const unknown = named.find((it) => it !== config.region && !kept.includes(it) && !regions.knows(it));
  if (unknown !== undefined)
    throw new SteppeError(
      "invalid",
      `unknown region ${quote(unknown)}; the regions are ${regions.known().join(", ")}${didYouMean(unknown, regions.known())}`,
    );
  if (named.includes(config.region)) return;
  throw new SteppeError(
    "invalid",
    `the variable's regions do not include region "${config.region}", which took the request: add it, or send the request to region ${quote(named[0] ?? "")}`,
  );
}

/** Throws if the variable cannot be replicated to a region that this write adds to its list. */
function checkAdded(inspected: InspectedOrError, isCheckAndSet: boolean): void {
  if (inspected.found === undefined) {
    if (inspected.error === undefined) return;
    throw new SteppeError(
      "refused",
      `region ${quote(inspected.region)} cannot keep the variable: ${inspected.problem}`,
    );
  }
  const { region, found } = inspected;
  // A check-and-set write must not overwrite a variable that the caller has not seen.
  if (isCheckAndSet && found.Exists) {
    const message = `region ${quote(region)} already has a variable at this path; to replace it, write with -force (without cas)`;
    throw new SteppeError("refused", message);
  }
}

/**
 * Locks are local to a region, so acquiring one must not change a replicated variable's items or regions. Unchanged
 * values are accepted, because clients send back what they have read.
 */
export async function checkLockLeavesItems(given: Variable, call: WriteCall, here: Region): Promise<void> {
  const { Namespace, Path, Regions, Items } = given;
  const stored = here.view.variables.get(Namespace, Path);
  const kept = stored?.Regions.length ? stored.Regions : [here.config.region];
  let isSame = Regions.length === 0 || Regions.join() === kept.join();
  if (stored !== undefined && kept.length > 1 && Object.keys(Items).length > 0) {
    // Require read access, or a caller could test guesses of the items by whether the comparison succeeds.
    const mayRead = call.allows("variables", variableName(Namespace, Path), "read");
    isSame &&= mayRead && isDeepStrictEqual({ ...Items }, { ...(await cipherOf(here).opened(stored)).Items });
  }
  if (isSame) return;
  throw new SteppeError(
    "invalid",
    "a lock is local to its region, so acquiring it cannot change a replicated variable's items or regions; write them separately",
  );
}
