// Which regions an action on a multiregion job reaches, as its question and its answers say.
import type { JobRegions } from "@steppe/api-client";
import type { JobName } from "../../address.ts";
import { listed } from "../../listed.ts";
import { namesOf } from "../../multiregion.ts";
import type { Choice } from "../../parts/action.tsx";
import { placeText } from "../../place.ts";

export function inAllRegions({ Regions }: JobRegions, run: Choice["run"]): Choice {
  return { label: `In all regions (${namesOf(Regions).join(", ")})`, run };
}

export function onlyIn(regions: readonly string[], run: (region: string) => Promise<unknown>): Choice[] {
  return regions.map((region) => ({ label: `Only in ${region}`, run: () => run(region) }));
}

/** The question before a global write, which the servers deliver to an unreachable region when they can. */
export function globalQuestion(what: string, { Regions }: JobRegions): string {
  const away = namesOf((Regions ?? []).filter(({ Contact }) => Contact === "unreachable"));
  if (away.length === 0) return `${what}?`;
  return `${what}? "In all regions" reaches ${listed(away)} when ${away.length === 1 ? "it returns" : "they return"}.`;
}

/** The properties of an action on something of the page's region that the API can also apply to all regions. */
export function hereOrEverywhere(
  what: string,
  name: JobName,
  overall: JobRegions | undefined,
  run: (isGlobal: boolean) => Promise<unknown>,
): { run: Choice["run"] | Choice[]; confirm: string } {
  if (overall === undefined) return { run: () => run(false), confirm: `${what} in ${placeText(name)}?` };
  const choices = [inAllRegions(overall, () => run(true)), ...onlyIn([name.region], () => run(false))];
  return { confirm: globalQuestion(`${what} in namespace ${name.namespace}`, overall), run: choices };
}
