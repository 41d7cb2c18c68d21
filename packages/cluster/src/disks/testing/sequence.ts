// Random sequences of valid file operations, with the state after each, and what their syncs guarantee.
import { basename, dirname, join } from "node:path";
import { type Random, seeded } from "../random.ts";

export type Step = { readonly path: string } & (
  | { readonly call: "create" | "mkdir"; readonly id: number }
  | { readonly call: "write"; readonly at: number; readonly length: number; readonly byte: number }
  | { readonly call: "truncate"; readonly size: number }
  | { readonly call: "link" | "rename"; readonly to: string }
  | { readonly call: "remove" | "fsync" | "fdatasync" }
);

/** The ID of the file or directory at each place. A place is `DIRECTORY_ID/NAME`, and the root has the ID 0. */
export type Names = ReadonlyMap<string, number>;

interface Content {
  now: Buffer;
  synced: Buffer;
  /** No byte before this position has changed since the sync. */
  intact: number;
}

export const NAMES: readonly string[] = ["a", "b", "c"];
const CALLS: readonly Step["call"][] = [
  "create",
  "create",
  "create",
  "mkdir",
  "write",
  "write",
  "truncate",
  "link",
  "link",
  "rename",
  "rename",
  "rename",
  "remove",
  "fsync",
  "fdatasync",
];

export class Sequence {
  readonly steps: Step[] = [];
  /** The initial state, followed by the state after each step. */
  readonly states: Names[] = [new Map()];
  /** For each place (see `Names`), the index of the oldest state that a power loss may revert it to. */
  readonly guaranteed: Map<string, number> = new Map();
  /** Keyed by file ID. */
  readonly contents: Map<number, Content> = new Map();
  readonly #names = new Map<string, number>();
  readonly #random: Random;

  constructor(seed: number) {
    this.#random = seeded(seed, "sequence");
    for (const length = 8 + this.#random(40); this.steps.length < length; ) {
      const step = this.#draw();
      if (step === undefined) continue;
      this.#apply(step);
      this.steps.push(step);
      this.states.push(new Map(this.#names));
    }
  }

  /** Draws a random step. Returns undefined if the step would fail. */
  #draw(): Step | undefined {
    const random = this.#random;
    const pick = <T>(items: readonly T[]): T => items[random(items.length)] as T;
    const paths = this.#pathsBelow(".");
    const [call, path] = [pick(CALLS), pick(paths)];
    const to = join(pick(paths.filter((it) => !this.#isFile(it))), pick(NAMES));
    const [isFile, isFree, id] = [this.#isFile(path), !paths.includes(to), this.states.length];
    const when = (isValid: boolean, step: Step): Step | undefined => (isValid ? step : undefined);
    switch (call) {
      case "create":
      case "mkdir":
        return when(isFree, { call, path: to, id });
      case "write":
        return when(isFile, { call, path, at: random(2) * random(9_000), length: 1 + random(6_000), byte: id });
      case "truncate":
        return when(isFile, { call, path, size: random(2) * random(12_000) });
      case "link":
        return when(isFile && isFree, { call, path, to });
      case "rename":
        return when(path !== "." && !to.startsWith(`${path}/`) && (isFree || this.#canReplace(path, to)), {
          call,
          path,
          to,
        });
      case "remove":
        return when(path !== "." && this.#pathsBelow(path).length === 1, { call, path });
      default:
        // Sync directories less often, because a directory sync makes ext4 commit all name changes.
        return when(isFile || random(3) === 0, { call, path });
    }
  }

  #apply(step: Step): void {
    const [place, id] = [this.#placeOf(step.path), this.#idOf(step.path) ?? 0];
    const content = this.contents.get(id);
    if ("id" in step) this.#names.set(place, step.id);
    if ("to" in step) this.#names.set(this.#placeOf(step.to), id);
    if (step.call === "create") this.contents.set(step.id, { now: Buffer.of(), synced: Buffer.of(), intact: 0 });
    if (step.call === "rename" || step.call === "remove") this.#names.delete(place);
    if (step.call === "fsync" || step.call === "fdatasync") this.#guaranteeNames(step, id);
    if (content !== undefined) changeContent(content, step);
  }

  #guaranteeNames({ call, path }: Step, id: number): void {
    const since = (place: string): number =>
      1 + this.states.findLastIndex((it) => it.get(place) !== this.#names.get(place));
    const isFile = this.#isFile(path);
    const places = isFile ? [] : NAMES.map((name) => `${id}/${name}`);
    for (let above = path; above !== "."; above = dirname(above)) {
      const place = this.#placeOf(above);
      // A file's ID is the index of the first state that contains the file.
      const isAsAtCreation = since(place) <= id;
      if (isFile && !isAsAtCreation && (above !== path || call === "fdatasync")) break;
      places.push(place);
    }
    for (const place of places) this.guaranteed.set(place, since(place));
  }

  #canReplace(path: string, to: string): boolean {
    const isAlike = this.#isFile(path) === this.#isFile(to);
    return isAlike && this.#idOf(path) !== this.#idOf(to) && this.#pathsBelow(to).length === 1;
  }

  /** Lists the path and all its descendants. */
  #pathsBelow(path: string): string[] {
    return this.#idOf(path) === undefined ? [] : [path, ...NAMES.flatMap((it) => this.#pathsBelow(join(path, it)))];
  }

  #isFile(path: string): boolean {
    return this.contents.has(this.#idOf(path) ?? 0);
  }

  #idOf(path: string): number | undefined {
    return path === "." ? 0 : this.#names.get(this.#placeOf(path));
  }

  #placeOf(path: string): string {
    return `${this.#idOf(dirname(path))}/${basename(path)}`;
  }
}

function changeContent(content: Content, step: Step): void {
  const resized = (size: number): Buffer => Buffer.concat([content.now, Buffer.alloc(size)], size);
  if (step.call === "write") {
    const end = step.at + step.length;
    content.now = resized(Math.max(end, content.now.length)).fill(step.byte, step.at, end);
    content.intact = Math.min(content.intact, step.at);
  } else if (step.call === "truncate") {
    content.now = resized(step.size);
    content.intact = Math.min(content.intact, step.size);
  } else if (step.call === "fsync" || step.call === "fdatasync") {
    content.synced = content.now;
    content.intact = content.now.length;
  }
}
