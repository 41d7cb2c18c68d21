// Empties running regions through their API. Restoring a snapshot would restart every server and read replica, which
// takes about as long as a new cluster.
//
// 1. Whatever differs from the start is removed or put back, again and again. So a removal may fail, as that of a
//    namespace does while another region still has a job in it.
// 2. The regions count as empty only when one reading of everything finds no difference. That is the costly part, so
//    most rounds read only where the last one found something.
//
// Regions that were restored one after another would also deliver jobs to each other again.
import { setTimeout as sleep } from "node:timers/promises";
import { ApiError, stringify } from "@steppe/api-client";
import { messageOf } from "@steppe/model/text";
import { ADDITIONS, type AnyRegion, apiOf, type Item, type Kind, SETTINGS, WORKLOAD } from "./contents.ts";

/** @internal The items of a new cluster, by region and kind. */
export type Settings = ReadonlyMap<AnyRegion, ReadonlyMap<Kind, readonly Item[]>>;

interface Difference {
  readonly name: string;
  /** The same for all copies that one removal takes. */
  readonly globalName?: string | undefined;
  readonly mend?: (() => Promise<unknown> | undefined) | undefined;
}

/** One kind in one region. */
interface Place {
  readonly region: AnyRegion;
  readonly kind: Kind;
}

/** Longer than a singleton's lease, an election in NATS, and the detection of a region's return. */
const TIMEOUT_MS = 60_000;
const PAUSE_MIN_MS = 10;
const PAUSE_MAX_MS = 200;
/** What keeps a removal from succeeding may be in a place that has not been read. */
const READ_ALL_EVERY = 5;
const NAMED_MAX = 5;
/** Settings go first, because a paused scheduler completes no evaluation. */
const KINDS = [...SETTINGS, ...WORKLOAD, ...ADDITIONS];

export async function readSettings(regions: readonly AnyRegion[]): Promise<Settings> {
  const read = async (region: AnyRegion) => {
    const kinds = region.servers.length === 0 ? [] : SETTINGS;
    const lists = kinds.map(async (kind) => [kind, await kind(apiOf(region), region)] as const);
    return [region, new Map(await Promise.all(lists))] as const;
  };
  return new Map(await Promise.all(regions.map(read)));
}

/** Resolves with each region's log index. Rejects with what is left after a minute. */
export async function emptyRegions(regions: readonly AnyRegion[], settings: Settings): Promise<Map<string, number>> {
  const served = regions.filter(({ servers }) => servers.length > 0);
  const all = KINDS.flatMap((kind) => served.map((region) => ({ region, kind })));
  const begun = performance.now();
  const failures = new Map<string, string>();
  let places = all.filter(({ kind }) => WORKLOAD.includes(kind));
  for (let round = 1; ; round++) {
    const read = places.map(async (place) => ({ ...place, left: await differencesIn(place, settings) }));
    const found = (await Promise.all(read)).filter(({ left }) => left.length > 0);
    if (found.length === 0 && places === all) break;
    if (found.length > 0 && performance.now() - begun > TIMEOUT_MS)
      throw timedOut(
        found.flatMap(({ left }) => left),
        failures,
      );
    for (const kind of KINDS) {
      const copies = found.flatMap((it) => (it.kind === kind ? it.left : []));
      const left = new Map(copies.map((it) => [it.globalName ?? it.name, it])).values();
      await Promise.all(
        [...left].map(({ name, mend }) => mend?.()?.catch((error) => failures.set(name, messageOf(error)))),
      );
    }
    places = found.length > 0 && round % READ_ALL_EVERY !== 0 ? found : all;
    if (found.length > 0 && round > 1) await sleep(Math.min(PAUSE_MIN_MS * (round - 1), PAUSE_MAX_MS));
  }
  const indexes = served.map(async (it) => [it.name, (await apiOf(it).call("GET /v1/status/summary")).Index] as const);
  return new Map(await Promise.all(indexes));
}

async function differencesIn({ region, kind }: Place, settings: Settings): Promise<Difference[]> {
  const api = apiOf(region);
  const before = settings.get(region)?.get(kind) ?? [];
  const named = ({ name }: Item): string => `${name} in ${region.name}`;
  try {
    const now = await kind(api, region);
    const added = now.filter(({ name }) => !before.some((it) => it.name === name));
    const changed = before.filter((item) => textOf(now.find(({ name }) => name === item.name)) !== textOf(item));
    return [
      ...added.map((it) => ({ name: named(it), globalName: it.isGlobal ? it.name : undefined, mend: it.remove })),
      ...changed.map((it) => ({ name: `a change to ${named(it)}`, mend: () => it.put?.(api) })),
    ];
  } catch (error) {
    if (error instanceof ApiError && error.code === "permission-denied")
      throw new Error(`${region.name} no longer accepts the management token`);
    return [{ name: `an error of ${region.name}: ${messageOf(error)}` }];
  }
}

/** Without the fields that record a write. */
function textOf(item: Item | undefined): string | undefined {
  return item && stringify({ ...item.value, CreateIndex: 0, ModifyIndex: 0, Hash: null });
}

function timedOut(left: readonly Difference[], failures: ReadonlyMap<string, string>): Error {
  const names = [...new Set(left.map(({ name }) => (failures.has(name) ? `${name} (${failures.get(name)})` : name)))];
  const more = names.length > NAMED_MAX ? `, and ${names.length - NAMED_MAX} more` : "";
  return new Error(`after ${TIMEOUT_MS / 1000} s it still has ${names.slice(0, NAMED_MAX).join(", ")}${more}`);
}
