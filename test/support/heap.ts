// The live heap of other processes. Resident memory would mostly show when V8 last collected garbage.
import { mkdtempSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";

export class HeapProbes implements Disposable {
  readonly #folder: string = mkdtempSync(join(tmpdir(), "steppe-heap-"));

  /** For a process that is to be measured. Its children inherit the probe. */
  get env(): NodeJS.ProcessEnv {
    const options = `${process.env.NODE_OPTIONS ?? ""} --import=${import.meta.resolve("./heap-probe.js")}`;
    return { NODE_OPTIONS: options.trim(), STEPPE_HEAP_PROBES: this.#folder };
  }

  /** The main thread's objects and buffers after a full garbage collection, in MiB. */
  async liveMb(pid: number): Promise<number> {
    return Number.parseInt(await text(connect(join(this.#folder, `${pid}.sock`))), 10) / 2 ** 20;
  }

  [Symbol.dispose](): void {
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
