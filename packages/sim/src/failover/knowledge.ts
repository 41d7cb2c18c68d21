// What one region can know of another's count. It knows the count of a region that it hears. Of any other, it knows
// only a range, and owes the least.
import { NOTICE_MS, SAMPLE_MS } from "./history.ts";
import type { Group } from "./job.ts";
import type { Asked, Model } from "./model.ts";

export interface Known {
  readonly least: number;
  readonly most: number;
  /** Of the last `NOTICE_MS` of contact. The last report that arrived may have told any of them. */
  readonly sightings: readonly Sighting[];
}

interface Sighting {
  readonly heard: Asked;
  /** With the writes since then. */
  readonly asked: Asked;
  /** For how long the regions have been in contact since. */
  readonly ageMs: number;
}

/** What a region of which `here` is asked knows of the other region, one sample after `before`. */
export function learn(
  model: Model,
  here: Asked,
  { name, isHeard }: { readonly name: string; readonly isHeard: boolean },
  before: Known | undefined,
  group: Group,
): Known {
  const actual = { heard: model.askedOf(name), asked: model.askedOf(name), ageMs: 0 };
  const deliver = (it: Sighting) => ({ ...it, asked: afterDelivery(model, here, it.asked, name) });
  const sightings = (isHeard ? sight(before?.sightings ?? [], actual) : (before?.sightings ?? [])).map(deliver);
  // A region without a leader is not heard, but its servers may still tell its actual count.
  const counts = (isHeard ? sightings.slice(-1) : [...sightings, deliver(actual)]).flatMap(({ heard, asked }) => {
    const choices = [asked];
    if (asked.isCountOpen)
      choices.push(...[undefined, ...model.scalingsOf(name)].map((scaled) => ({ ...asked, scaled })));
    // A reverted write may never arrive, and a new leader does not know whether it has.
    if (here.revertedFrom !== undefined && !lacksVersion(heard)) choices.push(heard);
    const isDropped = heard.write < here.write && !(name in here.spec.counts);
    if (here.revertedFrom !== undefined && (!isHeard || isDropped))
      choices.push({ write: here.write, spec: here.spec });
    return choices.map((it) => model.countOf(it, name, group));
  });
  return { least: Math.min(...counts), most: Math.max(...counts), sightings };
}

function sight(before: readonly Sighting[], actual: Sighting): Sighting[] {
  const recent = before.filter((it) => it.heard !== actual.heard && it.ageMs < NOTICE_MS);
  return [...recent.map((it) => ({ ...it, ageMs: it.ageMs + SAMPLE_MS })), actual];
}

/** In place of a reverted write, a region that has no version gets the one that was reverted to. */
function afterDelivery(model: Model, here: Asked, there: Asked, name: string): Asked {
  if (here.revertedFrom === undefined || model.isGlobalStop(here.write)) return model.after(here.write, there, name);
  return lacksVersion(there) && there.write < here.write ? { write: there.write, spec: here.spec } : there;
}

function lacksVersion({ write, isStoppedGlobally = false }: Asked): boolean {
  return write === 0 || isStoppedGlobally;
}
