// Models what one region, the observer, knows of another region's count. While the observer hears that region, directly
// or through a third, it knows the count exactly. Otherwise it knows only a range, and the checks require only the
// minimum. The range spans the actual count, the counts during the last `NOTICE_MS` of contact, and the counts that a
// revert may have restored.
import { NOTICE_MS, SAMPLE_MS } from "./history.ts";
import type { Group } from "./job.ts";
import type { Asked, Model } from "./model.ts";

export interface Known {
  readonly least: number;
  readonly most: number;
  /**
   * The other region's states in the last `NOTICE_MS` during which the observing region could hear it. Its last report
   * to the observer may have carried any of them.
   */
  readonly sightings: readonly Sighting[];
}

interface Sighting {
  readonly heard: Asked;
  /**
   * `heard`, the job as the other region was asked to run it, updated by the registrations and `-global` stops since
   * the sighting.
   */
  readonly asked: Asked;
  /** How long the two regions have been in contact since this sighting. */
  readonly ageMs: number;
}

/**
 * Advances by `SAMPLE_MS` what the observing region knows of the job's count in the region `name`. `here` is the job as
 * the observer was asked to run it.
 */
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
  // `isHeard` is false for a region without a leader, but its servers may still report its actual count.
  const counts = (isHeard ? sightings.slice(-1) : [...sightings, deliver(actual)]).flatMap(({ heard, asked }) => {
    const choices = [asked];
    if (asked.isCountOpen)
      choices.push(...[undefined, ...model.scalingsOf(name)].map((scaled) => ({ ...asked, scaled })));
    // A registration that the observing region has reverted may never reach the other region, and a new leader of the
    // observer does not know whether it has arrived.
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

/**
 * Predicts the other region's state (`there`) once it has received the newest registration or `-global` stop of the
 * observing region (`here`). If the observer has reverted that registration, only a region without any version receives
 * something: the version that the revert restored.
 */
function afterDelivery(model: Model, here: Asked, there: Asked, name: string): Asked {
  if (here.revertedFrom === undefined || model.isGlobalStop(here.write)) return model.after(here.write, there, name);
  return lacksVersion(there) && there.write < here.write ? { write: there.write, spec: here.spec } : there;
}

function lacksVersion({ write, isStoppedGlobally = false }: Asked): boolean {
  return write === 0 || isStoppedGlobally;
}
