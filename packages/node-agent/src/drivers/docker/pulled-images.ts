// Records which images this agent pulled. The engine cannot provide that: with the containerd image store, a local
// build has a repository digest just like a pulled image.
import { join } from "node:path";
import type { Logger } from "@steppe/model";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import { readIfThere } from "../../read-if-there.ts";

/** Failing to read or write the record never fails a task. It only keeps images from being garbage-collected. */
export class PulledImages {
  readonly #file: string | undefined;
  readonly #logger: Logger;
  /** The names under which each image was pulled, by image ID. */
  readonly #names: Map<string, readonly string[]> = new Map();

  constructor(stateDir: string | undefined, logger: Logger) {
    this.#file = stateDir === undefined ? undefined : join(stateDir, "pulled-images.json");
    this.#logger = logger;
    try {
      if (this.#file !== undefined) this.#names = new Map(JSON.parse(readIfThere(this.#file) ?? "[]"));
    } catch (err) {
      logger.warn({ err, file: this.#file }, "cannot read the record of pulled images; they will not be removed");
    }
  }

  namesOf(id: string): readonly string[] {
    return this.#names.get(id) ?? [];
  }

  add(id: string, name: string): void {
    if (this.namesOf(id).includes(name)) return;
    this.#names.set(id, [...this.namesOf(id), name]);
    this.#save();
  }

  delete(id: string): void {
    if (this.#names.delete(id)) this.#save();
  }

  #save(): void {
    try {
      if (this.#file !== undefined) writeAtomic(this.#file, JSON.stringify([...this.#names]), { mkdir: true });
    } catch (err) {
      this.#logger.warn({ err, file: this.#file }, "cannot write the record of pulled images");
    }
  }
}
