// The cluster's record of its slow, full and failing disks. Every call to the disk server carries all rules, so calls
// are idempotent, and a restarted disk server catches up.
import { createMutex } from "@steppe/concurrency";
import type { Disk, DiskHit, DiskRule, Impairment, RuleHit } from "../disks/disks.ts";
import { isIn } from "../links/rules.ts";

export interface ImpairedDisksDeps {
  disksOf(target: string): Promise<Disk[]>;
  /**
   * Replaces the disk server's rules, and resolves with the calls that they have delayed or failed so far. `halting`
   * lists the paths of the disks whose machines are about to crash.
   */
  impair(rules: readonly DiskRule[], halting: readonly string[]): Promise<RuleHit[]>;
}

export class ImpairedDisks {
  readonly #deps: ImpairedDisksDeps;
  readonly #inOrder = createMutex();
  readonly #halting = new Set<readonly string[]>();
  #rules: readonly DiskRule[] = [];
  #hits: readonly RuleHit[] = [];

  constructor(deps: ImpairedDisksDeps) {
    this.#deps = deps;
  }

  get isSlow(): boolean {
    return this.#rules.some(({ latencyMs }) => latencyMs);
  }

  /**
   * The disk calls that the fault has delayed or failed, as of the disk server's last reply. `refresh` gets a new one.
   */
  hitsOf(fault: number): DiskHit[] {
    return this.#hits.flatMap(({ id, ...hit }) => (id === fault ? hit : []));
  }

  async add(id: number, target: string, impairment: Impairment): Promise<void> {
    const disks = await this.#deps.disksOf(target);
    if (disks.length === 0)
      throw new Error(
        `${target} has no lossy disk: keep its data in a volume, or choose copy or empty with -compose-mounts`,
      );
    await this.#update((rules) => [...rules, { ...impairment, id, disks }]);
  }

  remove(id: number): Promise<void> {
    return this.#update((rules) => rules.filter((it) => it.id !== id));
  }

  async refresh(): Promise<void> {
    if (this.#rules.length > 0) await this.#update((rules) => rules);
  }

  /**
   * While `takeDown` runs, lets signals abort the system calls that `slow-disk` is delaying on the targets' disks, so
   * that the processes blocked in them can be killed.
   */
  async halt<T>(targets: readonly string[], takeDown: () => Promise<T>): Promise<T> {
    this.#halting.add(targets);
    try {
      await this.refresh();
      return await takeDown();
    } finally {
      this.#halting.delete(targets);
      await this.refresh();
    }
  }

  #update(change: (rules: readonly DiskRule[]) => readonly DiskRule[]): Promise<void> {
    return this.#inOrder(async () => {
      const rules = change(this.#rules);
      const isHalting = ({ machine }: Disk): boolean => [...this.#halting].flat().some((it) => isIn(it, machine));
      const halting = rules.flatMap(({ disks }) => disks.filter(isHalting)).map(({ path }) => path);
      this.#hits = await this.#deps.impair(rules, halting);
      this.#rules = rules;
    });
  }
}
