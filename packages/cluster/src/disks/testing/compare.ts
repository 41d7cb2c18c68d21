// Runs the same file operations on the lossy disk and on real ext4, and compares the files that survive a power loss.
// XFS, Btrfs and ext4's `fast_commit` are not compared.
import assert from "node:assert/strict";
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { PowerLossOptions } from "../disks.ts";
import type { Ext4 } from "./ext4.ts";
import { NAMES, type Names, Sequence, type Step } from "./sequence.ts";
import { UnmountedDisk } from "./unmounted-disk.ts";

interface Remains {
  readonly names: Names;
  /** Keyed by file ID. */
  readonly contents: ReadonlyMap<number, Buffer>;
}

export type Comparison = Record<
  "ext4LostNames" | "ext4LostData" | "strictHasSameNames" | "optionHasSameNames",
  boolean
>;

const SEEDS = Array.from({ length: 1_000 }, (_, n) => n + 1);

/**
 * Throws if a simulated power loss keeps less than the syncs guarantee, or can never lose something that real ext4
 * lost.
 */
export function compareWithExt4(ext4: Ext4, seed: number): Comparison {
  const sequence = new Sequence(seed);
  try {
    return compare(sequence, remainsIn(ext4.afterPowerLoss(sequence.steps)), seed);
  } catch (cause) {
    const steps = sequence.steps.map((it, n) => `${n + 1}: ${Object.values(it).join(" ")}`);
    throw new Error([`seed ${seed}: ${(cause as Error).message}`, ...steps].join("\n"), { cause });
  }
}

function compare(sequence: Sequence, real: Remains, seed: number): Comparison {
  const { steps, states, contents } = sequence;
  const [strict, option] = [remainsOnLossyDisk(steps, {}), remainsOnLossyDisk(steps, { ext4: true })];
  const seeded = remainsOnLossyDisk(steps, { seed, ext4: seed % 2 === 0 });
  const committed = states.slice(0, 1 + states.findLastIndex((it) => isDeepStrictEqual(it, real.names)));
  checkRemains("ext4", real, sequence, committed);
  checkRemains("the strict rule", strict, sequence, committed);
  checkRemains("the option", option, sequence, committed);
  checkRemains("a seed", seeded, sequence, states);
  assert(
    committed.some((it) => isDeepStrictEqual(it, option.names)),
    "the option kept names out of order",
  );
  for (const [id, data] of [...strict.contents, ...option.contents])
    assert(contents.get(id)?.synced.equals(data), `file ${id} is not as it was synced`);
  // ext4 may keep a truncation, and lose the writes after it.
  for (const [id, { length }] of option.contents) {
    const isCut = (remains: Remains): boolean => (remains.contents.get(id)?.length ?? Infinity) < length;
    if (isCut(real))
      assert(
        SEEDS.some((it) => isCut(remainsOnLossyDisk(steps, { seed: it, ext4: true }))),
        `no seed cuts file ${id}`,
      );
  }
  return {
    ext4LostNames: committed.length < states.length,
    ext4LostData: [...real.contents].some(([id, data]) => !contents.get(id)?.now.equals(data)),
    strictHasSameNames: isDeepStrictEqual(strict.names, real.names),
    optionHasSameNames: isDeepStrictEqual(option.names, real.names),
  };
}

/**
 * Asserts that after the power loss each directory entry is as in one of `states` (the directory trees after each
 * step), and that no synced name or data was lost.
 */
function checkRemains(label: string, { names, contents }: Remains, sequence: Sequence, states: readonly Names[]): void {
  for (const place of [0, ...names.values()].flatMap((id) => NAMES.map((name) => `${id}/${name}`))) {
    const oldest = sequence.guaranteed.get(place) ?? 0;
    assert(
      states.slice(oldest).some((it) => it.get(place) === names.get(place)),
      `${label} left ${names.get(place)} at ${place}, as after none of the steps ${oldest} to ${states.length - 1}`,
    );
  }
  for (const [id, { synced, intact }] of sequence.contents) {
    const data = contents.get(id) ?? synced;
    assert(data.subarray(0, intact).equals(synced.subarray(0, intact)), `${label} lost synced data of file ${id}`);
  }
}

export function remainsOnLossyDisk(steps: readonly Step[], options: PowerLossOptions): Remains {
  using lossy = new UnmountedDisk();
  for (const step of steps) lossy.play(step);
  lossy.disk.losePower(options);
  return remainsIn(lossy.root);
}

export function remainsIn(root: string): Remains {
  const [names, contents, inodes] = [new Map<string, number>(), new Map<number, Buffer>(), new Map<number, number>()];
  for (const entry of fs.readdirSync(root, { recursive: true, withFileTypes: true })) {
    const file = join(entry.parentPath, entry.name);
    const { uid: id, ino } = fs.statSync(file);
    assert.equal(inodes.get(id) ?? ino, ino, `the names of file ${id} are no longer links`);
    inodes.set(id, ino);
    names.set(`${fs.statSync(dirname(file)).uid}/${entry.name}`, id);
    if (entry.isFile()) contents.set(id, fs.readFileSync(file));
  }
  return { names, contents };
}
