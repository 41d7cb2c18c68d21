// Random changes and syncs on a real directory, without FUSE. It needs Linux's /proc.
import * as fs from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { type Random, seeded } from "./random.ts";
import { UnmountedDisk } from "./testing/unmounted-disk.ts";

const NAMES = ["a", "b", "c"];

/** Maps each path to the file's content in hex, or to `/` for a directory. */
function treeOf(root: string): Map<string, string> {
  const paths = fs.readdirSync(root, { recursive: true, encoding: "utf8" }).sort();
  const contentOf = (file: string) => (fs.statSync(file).isDirectory() ? "/" : fs.readFileSync(file, "hex"));
  return new Map(paths.map((it) => [it, contentOf(join(root, it))]));
}

class Machine extends UnmountedDisk {
  /** The destination paths of renames. */
  readonly moved = new Set<string>();

  constructor() {
    super();
    onTestFinished(() => this[Symbol.dispose]());
  }

  /** Attempts a random change, and returns the paths that may have changed. Many attempts are invalid, and fail. */
  change(random: Random): string[] {
    const directories = [".", ...[...treeOf(this.root)].flatMap(([path, it]) => (it === "/" ? path : []))];
    const [path = "", other = ""] = [0, 1].map(() =>
      join(directories[random(directories.length)] ?? "", NAMES[random(3)] ?? ""),
    );
    const { disk } = this;
    const write = () => disk.write(this.inode(path), random(9_000), Buffer.alloc(1 + random(6_000), 1 + random(255)));
    const create = () => disk.create(this.entry(path), (file) => fs.writeFileSync(file, "", { flag: "wx" }));
    const changes = [
      write,
      write,
      create,
      create,
      () => disk.create(this.entry(path), (file) => fs.mkdirSync(file)),
      () => disk.truncate(this.inode(path), random(9_000)),
      () => disk.remove(this.entry(path)),
      () => {
        if (path === other) return;
        disk.rename(this.entry(path), this.entry(other));
        this.moved.add(other);
      },
    ];
    try {
      changes[random(changes.length)]?.();
      return [path, other];
    } catch {
      return [];
    }
  }
}

const SEEDS = Array.from({ length: 150 }, (_, n) => n + 1);

test("lossy disk: without a sync, a power loss undoes every change", () => {
  for (const seed of SEEDS) {
    const [machine, random] = [new Machine(), seeded(seed, "test")];
    for (let n = 0; n < 30; n++) machine.change(random);
    machine.disk.syncAll();
    const synced = treeOf(machine.root);
    for (let n = 0; n < 40; n++) machine.change(random);
    machine.disk.losePower();
    expect(treeOf(machine.root), `seed ${seed}`).toEqual(synced);
  }
});

test("lossy disk: files that are unchanged since their sync survive a power loss, with any seed", () => {
  let checked = 0;
  for (const seed of SEEDS) {
    const [machine, random] = [new Machine(), seeded(seed, "test")];
    /** The content that each path must have after the power loss. Undefined if the path must be absent. */
    const promised = new Map<string, string | undefined>();
    for (let n = 0; n < 80; n++) {
      for (const changed of machine.change(random))
        for (const path of promised.keys()) if (`${path}/`.startsWith(`${changed}/`)) promised.delete(path);
      const tree = treeOf(machine.root);
      const path = [".", ...tree.keys()][random(3 * (tree.size + 1))];
      if (path === undefined) continue;
      machine.disk.sync(machine.inode(path));
      if ((tree.get(path) ?? "/") === "/") machine.moved.clear();
      // As on ext4, the sync of a file may not keep the rename of a directory above it.
      if (path !== "." && ![...machine.moved].some((it) => path.startsWith(`${it}/`)))
        promised.set(path, tree.get(path));
      const children = (tree.get(path) ?? "/") === "/" ? NAMES.map((it) => join(path, it)) : [];
      for (const child of children) if (!tree.has(child)) promised.set(child, undefined);
    }
    machine.disk.losePower(seed % 2 === 0 ? { seed } : {});
    const tree = treeOf(machine.root);
    expect(new Map([...promised.keys()].map((it) => [it, tree.get(it)])), `seed ${seed}`).toEqual(promised);
    checked += promised.size;
  }
  expect(checked).toBeGreaterThan(3 * SEEDS.length);
});

test("lossy disk: the seed determines whether an unsynced write is lost, kept, or torn at sector boundaries", () => {
  const outcomeOf = (seed: number) => {
    const machine = new Machine();
    fs.writeFileSync(join(machine.root, "a"), "o".repeat(2_048));
    machine.disk.write(machine.inode("a"), 0, Buffer.alloc(4_096, "n"));
    const [damage] = machine.disk.losePower({ seed });
    const text = fs.readFileSync(join(machine.root, "a"), "utf8");
    expect(damage?.bytes ?? 0).toBe(4_096 - text.replaceAll("o", "").length);
    return text.replace(/o{512}|n{512}/g, (it) => it.charAt(0));
  };
  const outcomes = SEEDS.slice(0, 30).map(outcomeOf);

  expect(outcomes).toEqual(expect.arrayContaining(["oooo", "nnnnnnnn", expect.stringMatching(/^o+n+o/)]));
  for (const it of outcomes) expect(it).toMatch(/^[on]{4}n{0,4}$/);
  expect(SEEDS.slice(0, 30).map(outcomeOf)).toEqual(outcomes);
});

test.for([["a"], ["a", "b"]])(
  "lossy disk: a power loss restores hard links and their mtime after the removal of %j",
  (removed) => {
    const machine = new Machine();
    fs.writeFileSync(join(machine.root, "a"), "data");
    fs.linkSync(join(machine.root, "a"), join(machine.root, "b"));
    fs.utimesSync(join(machine.root, "a"), 1, 1_000.123_456);
    const statsOf = (name: string) => fs.statSync(join(machine.root, name), { bigint: true });
    const { mtimeNs } = statsOf("a");
    for (const path of removed) machine.play({ call: "remove", path });

    expect(machine.disk.losePower()).toMatchObject([{ path: "/data/a", effect: "lost removal" }]);

    expect(statsOf("a")).toMatchObject({ ino: statsOf("b").ino, nlink: 2n, mtimeNs });
  },
);
