import { join } from "node:path";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import { readIfThere } from "../read-if-there.ts";

type Changes = Readonly<Record<string, string | null>>;

/** The node's metadata. Dynamic keys, which users set at run time, are stored on disk and override configured keys. */
export class NodeMetadata {
  readonly #file: string;
  readonly #static: Readonly<Record<string, string>>;
  #dynamic: Changes;

  constructor(stateDir: string, given: Readonly<Record<string, string>>) {
    this.#file = join(stateDir, "dynamic-meta.json");
    this.#static = given;
    this.#dynamic = JSON.parse(readIfThere(this.#file) ?? "{}") as Changes;
  }

  /** A null value removes the key. */
  change(changes: Changes): void {
    this.#dynamic = { ...this.#dynamic, ...changes };
    writeAtomic(this.#file, JSON.stringify(this.#dynamic), { sync: true, mkdir: true });
  }

  effective(): Record<string, string> {
    const all = Object.entries({ ...this.#static, ...this.#dynamic });
    return Object.fromEntries(all.filter((entry): entry is [string, string] => entry[1] !== null));
  }

  shown(): object {
    return { Meta: this.effective(), Dynamic: this.#dynamic, Static: this.#static };
  }
}
