// Real states, commands and the real sender, under seeded histories of writes, skewed clocks, wipes and restores.

import { parseId, SECOND } from "@steppe/model";
import { type Command, Entry, MergeVariable, Variable, type VariableTakeRequest, WriteVariable } from "@steppe/proto";
import { runs } from "@steppe/runtime/internal";
import { type AclConfig, IN_CLEAR } from "@steppe/server";
import { apply, decodeSnapshot, encodeSnapshot, State } from "@steppe/state";
import fc from "fast-check";
import { expect, test } from "vitest";
import { variableSender } from "./send.ts";

const NAMES = ["ap", "eu", "sa", "us"];
const NAME = { Namespace: "default", Path: "db" };
const OPTIONS = { numRuns: runs(300) };
const CALL = { signal: new AbortController().signal, timeoutMs: 1_000 };

class World {
  readonly #states: Map<string, State> = new Map();
  readonly #saved: Map<string, Uint8Array> = new Map();
  readonly #skews: readonly number[];
  #steps = 0;

  constructor(skews: readonly number[] = []) {
    this.#skews = skews;
  }

  state(region: string): State {
    if (!this.#states.has(region)) this.#states.set(region, new State());
    return this.#states.get(region) as State;
  }

  /** The variable's value in each region, in the order of `NAMES`; "-" where it is missing. */
  values(): string {
    return NAMES.map((it) => this.state(it).variables.get("default", "db")?.Items.key ?? "-").join(" ");
  }

  /** Writes the variable with `key` as its value, or deletes it if `key` is undefined. */
  write(region: string, key: string | undefined, Regions: string[] = [], Origin = region) {
    const variable = Variable.create({ ...NAME, Items: key === undefined ? {} : { key }, Regions });
    const value = WriteVariable.create({ Variable: variable, Delete: key === undefined, Origin });
    return this.#run(region, { $case: "WriteVariable", value });
  }

  save(region: string): void {
    this.#saved.set(region, Buffer.concat([...encodeSnapshot(this.state(region))]));
  }

  /** Restores the region's saved snapshot, or wipes the region if it has none. */
  restore(region: string): void {
    const saved = this.#saved.get(region);
    this.#states.set(region, saved === undefined ? new State() : decodeSnapshot(saved));
  }

  /** One round of the leader's loop, for one peer. Resolves with whether anything was sent. */
  async sync(from: string, to: string): Promise<boolean> {
    if (from === to || !this.state(from).variables.versionsByPeer.has(to)) return false;
    const takeVariable = async ({ Version, Variable: given }: VariableTakeRequest) => {
      const value = MergeVariable.create({ Region: to, Version, Variable: given && { ...given, ...NAME } });
      expect(given === undefined || Version?.Regions.includes(to)).toBe(true);
      expect(this.#run(to, { $case: "MergeVariable", value })?.Refusal).toBeUndefined();
    };
    const forward = () => ({ federation: { takeVariable } }) as never;
    const sender = variableSender(this.state(from), IN_CLEAR, { enabled: false } as AclConfig, forward);
    const [theirs] = this.state(to).variables.versionsByPeer.get(from)?.values() ?? [];
    return await sender.send(to, NAME, theirs, CALL);
  }

  async settle(): Promise<void> {
    for (let round = 0; round < 10; round++) {
      const sent = [];
      for (const from of NAMES) for (const to of NAMES) sent.push(await this.sync(from, to));
      if (!sent.includes(true)) return;
    }
    throw new Error("the regions keep sending");
  }

  #run(region: string, Kind: Command["Kind"]) {
    this.#steps += 1;
    const Time = (1_700_000_000 + this.#steps + (this.#skews[NAMES.indexOf(region)] ?? 0)) * SECOND;
    const IDSeed = parseId(`00000000-0000-4000-8000-${String(this.#steps).padStart(12, "0")}`);
    const state = this.state(region);
    return apply(state, state.index + 1, Entry.create({ Time, Commands: [{ Kind, IDSeed }] })).outcomes[0];
  }
}

const region = fc.constantFrom(...NAMES);
const skews = fc.array(fc.constantFrom(0, -3_600, 3_600, 5), { minLength: 4, maxLength: 4 });
const histories = (...kinds: string[]) =>
  fc.array(fc.record({ kind: fc.constantFrom(...kinds), at: region, to: region, others: fc.subarray(NAMES) }), {
    maxLength: 40,
    size: "max",
  });
const WRITES = ["name", "name", "edit", "delete", "sync", "sync", "sync"];

type History = ReturnType<typeof histories> extends fc.Arbitrary<infer T> ? T : never;

/** Plays a random history. It creates no region-local variables; the example-based tests below cover those. */
async function play(world: World, history: History): Promise<void> {
  for (const [n, { kind, at, to, others }] of history.entries()) {
    const exists = world.state(at).variables.get("default", "db") !== undefined;
    const regions = NAMES.filter((it) => it === at || others.includes(it));
    if (kind === "name" && regions.length > 1) world.write(at, `${n}`, regions);
    else if (kind === "edit" && exists) world.write(at, `${n}`);
    else if (kind === "delete") world.write(at, undefined);
    else if (kind === "sync") await world.sync(at, to);
    else if (kind === "save") world.save(at);
    else if (kind === "restore") world.restore(at);
  }
}

test("after any history, all peers agree, and exactly the named regions have the variable", async () => {
  await fc.assert(
    fc.asyncProperty(skews, histories(...WRITES), async (given, history) => {
      const world = new World(given);
      await play(world, history);
      await world.settle();
      for (const name of NAMES) {
        const { variables } = world.state(name);
        const version = variables.version("default", "db");
        for (const { Region } of version?.Peers ?? []) {
          const theirs = world.state(Region).variables;
          expect(theirs.version("default", "db")).toEqual(version);
          expect(theirs.versionsByPeer.get(name)?.digest).toBe(variables.versionsByPeer.get(Region)?.digest);
          const source = world.state(version?.Regions[0] ?? name).variables.get("default", "db");
          expect(theirs.get("default", "db")?.Items).toEqual(
            version?.Regions.includes(Region) ? source?.Items : undefined,
          );
        }
        expect(variables.get("default", "db") !== undefined).toBe(version?.Regions.includes(name) ?? false);
      }
    }),
    OPTIONS,
  );
});

test("a write made after seeing the others wins, and a deletion survives restoring all regions but one", async () => {
  const property = fc.asyncProperty(
    skews,
    histories(...WRITES, "save", "restore"),
    region,
    async (given, history, at) => {
      const world = new World(given);
      await play(world, history);
      // This makes all regions peers, so that the next write has seen every version.
      for (const name of NAMES) world.write(name, name, NAMES);
      await world.settle();
      world.write(at, "seen");
      await world.settle();
      expect(world.values()).toBe("seen seen seen seen");
      world.write(at, undefined);
      await world.settle();
      for (const name of NAMES.slice(1)) world.restore(name);
      await world.settle();
      expect(world.values()).toBe("- - - -");
    },
  );
  await fc.assert(property, OPTIONS);
});

test("a deletion spares a local variable that a region has created since, even after a wipe", async () => {
  const world = new World();
  world.write("us", "1", ["eu", "us"]);
  world.write("us", "2", ["ap", "us"]);
  await world.settle();
  world.restore("eu");
  world.write("eu", "own");
  world.write("us", undefined);
  await world.settle();
  expect(world.values()).toBe("- own - -");
});

test("a region's own variable made after a deletion stays, though its clock is behind", async () => {
  const world = new World([0, -3_600]);
  world.write("us", "1", ["eu", "us"]);
  world.write("us", "2", ["ap", "us"]);
  await world.settle();
  world.write("eu", "own");
  world.write("us", "3");
  await world.settle();
  expect(world.values()).toBe("3 own - 3");
});

test("a variable that was made local again stays local after a restore", async () => {
  const world = new World();
  world.write("us", "1", ["eu", "us"]);
  world.save("us");
  world.write("us", "2", ["us"]);
  await world.settle();
  world.restore("us");
  await world.settle();
  expect(world.write("us", "3", [], "")?.Refusal).toBeUndefined();
  await world.settle();
  expect(world.values()).toBe("- - - 3");
});

test("a server that did not know that a variable is replicated cannot let a local token change it", () => {
  const world = new World();
  world.write("us", "1", ["eu", "us"]);
  for (const key of ["2", undefined]) expect(world.write("us", key, [], "")?.Refusal?.Code).toBe("permission-denied");
  expect(world.values()).toBe("- - - 1");
});
