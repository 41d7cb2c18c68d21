import { copyFileSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** The wall clock of the Node processes that are started with `env`. A new offset takes effect within 100 ms. */
export class WrongClock implements Disposable {
  readonly #folder = mkdtempSync(join(tmpdir(), "steppe-clock-"));
  readonly env = { NODE_OPTIONS: `--require=${join(this.#folder, "clock.cjs")}` };

  constructor() {
    copyFileSync(join(import.meta.dirname, "../../deploy/clock.cjs"), join(this.#folder, "clock.cjs"));
  }

  set(offsetMs: number): void {
    writeFileSync(join(this.#folder, "next"), String(offsetMs));
    renameSync(join(this.#folder, "next"), join(this.#folder, "clock-offset"));
  }

  [Symbol.dispose](): void {
    rmSync(this.#folder, { recursive: true });
  }
}
