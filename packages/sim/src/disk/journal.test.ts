// A server's journal on a simulated disk: processes die at any call, the machine loses power, the disk fills up.

import { type Journal, type LogRecord, openJournal } from "@steppe/log";
import { type AppendFile, FileError, type Files, silentLogger } from "@steppe/model";
import { runs, SEED } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { Kernel } from "../kernel/kernel.ts";
import { Life } from "../kernel/life.ts";
import { type SeededRandom, seededRandom } from "../kernel/random.ts";
import { SimDisk } from "./disk.ts";

const LOG = { epoch: 0, id: "", base: 0 };
const FOLDER = "/data/journal";
const STEPS = 60;

const payloadOf = (index: number) => new TextEncoder().encode(`record ${index} `.padEnd(10 + (index % 40), "."));

/** Runs one journal through many process restarts, and tracks the highest index that it has acknowledged. */
class JournalRun {
  readonly #random: SeededRandom;
  readonly #kernel = new Kernel();
  readonly #disk: SimDisk;
  readonly #files: (real: Files) => Files;
  #promised = 0;
  fault: string | undefined;

  constructor(seed: number, files: (real: Files) => Files) {
    this.#random = seededRandom(`journal ${seed}`);
    this.#disk = new SimDisk(this.#random.child("disk"), this.#kernel);
    this.#files = files;
  }

  async run(): Promise<string | undefined> {
    for (let n = 0; n < STEPS && this.fault === undefined; n++) {
      const life = this.#life(n);
      this.#disk.failsWith = undefined;
      void this.#live(life).catch((error: unknown) => {
        // A process that gives up on a disk error counts as crashed.
        if (!(error instanceof FileError)) this.fault ??= String(error);
      });
      await this.#kernel.runUntil(this.#kernel.nowMs + this.#random.between(5, 200));
      life.end();
      if (this.#random.chance(0.4)) this.#disk.losePower();
      // Lets the dead process's disk operations finish before the next process starts.
      await this.#kernel.runUntil(this.#kernel.nowMs + 50);
    }
    return this.fault;
  }

  #life(n: number): Life {
    const random = this.#random.child(`life ${n}`);
    const life = new Life({
      name: "eu-server0",
      kernel: this.#kernel,
      random,
      logger: silentLogger,
      skew: { wallMs: 0, rate: 1 },
    });
    if (random.chance(0.5)) life.dieAtEffect(1 + random.below(40));
    return life;
  }

  /** Opens the journal, checks its contents, and appends until the process dies. */
  async #live(life: Life): Promise<void> {
    const journal = await openJournal({
      files: this.#files(this.#disk.files(life)),
      folder: FOLDER,
      logger: silentLogger,
      segmentBytes: 300,
    });
    await this.#check(journal);
    if (journal.identity === undefined) await journal.restart(LOG, 0);
    for (;;) {
      if (life.random.chance(0.1)) this.#disk.failsWith = life.random.pick(["full", "failed", undefined]);
      const from = journal.last + 1;
      const records = Array.from({ length: 1 + life.random.below(4) }, (_, i): LogRecord => {
        return { index: from + i, payload: payloadOf(from + i) };
      });
      try {
        await journal.append(records);
        this.#promised = Math.max(this.#promised, journal.last);
      } catch {
        await life.clock.after(3);
        this.#disk.failsWith = undefined;
        await journal.repair();
      }
    }
  }

  /** A server serves the records that it finds at startup, so they count as acknowledged from then on. */
  async #check(journal: Journal): Promise<void> {
    if (journal.last < this.#promised)
      this.fault ??= `the journal ends at ${journal.last}; ${this.#promised} was promised`;
    for (let next = journal.first; next !== 0 && next <= journal.last; ) {
      const records = await journal.read(next);
      for (const { index, payload } of records) {
        if (Buffer.compare(payload, payloadOf(index)) !== 0) this.fault ??= `record ${index} is another one`;
      }
      next += records.length;
    }
    this.#promised = Math.max(this.#promised, journal.last);
  }
}

test("journal: acknowledged records survive crashes and power losses at any moment", async () => {
  for (let seed = SEED; seed < SEED + runs(12); seed++)
    expect(await new JournalRun(seed, (files) => files).run(), `seed ${seed}`).toBeUndefined();
});

test("journal: the check detects lost records if they are acknowledged without a sync", async () => {
  const unsynced = (file: AppendFile): AppendFile => ({
    get size() {
      return file.size;
    },
    append: (bytes) => file.append(bytes),
    sync: async () => undefined,
    close: () => file.close(),
  });
  const hasty = (files: Files): Files => ({ ...files, open: async (path) => unsynced(await files.open(path)) });
  const found: (string | undefined)[] = [];
  for (let seed = 0; seed < 12; seed++) found.push(await new JournalRun(seed, hasty).run());
  expect(found.some((fault) => fault?.includes("was promised"))).toBe(true);
});
