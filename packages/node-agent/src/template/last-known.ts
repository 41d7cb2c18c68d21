// Remembers the service instances that a task's templates last received from each region, for all-region lookups.
//
// While a region is unreachable, the task keeps seeing that region's last known instances. The servers alone cannot
// guarantee this: a restarted server has no read replica of the region, and a read replica may lag behind the region's
// last response.
import { join } from "node:path";
import { compareText, heapBytes, type Logger } from "@steppe/model";
import type { ServiceRegistration, ServiceRegistrationsResponse } from "@steppe/proto";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import type { TaskContext } from "../drivers/driver.ts";
import { readIfThere } from "../read-if-there.ts";

export interface RegionInstance extends ServiceRegistration {
  readonly Region: string;
}

interface Lookup {
  /** Sorted by region, and within a region in the servers' order. */
  readonly instances: readonly RegionInstance[];
  /** Unreachable regions for which no result is known, not even an empty one. */
  readonly unknown: readonly string[];
}

const FORMAT = 1;
/** The cache's size limit. A template may compute the names that it looks up, so stale lookups would accumulate. */
const BYTES_MAX = 16 * 2 ** 20;

/** The cache is stored in a file, so that an agent restart does not change what templates render. */
export class LastKnown {
  readonly #path: string;
  readonly #logger: Logger;
  #lookups: Map<string, Lookup> | undefined;
  #written = "";

  constructor({ supervisorDir, taskName }: Pick<TaskContext, "supervisorDir" | "taskName">, logger: Logger) {
    this.#path = join(supervisorDir, `${taskName}.instances.json`);
    this.#logger = logger;
  }

  /** Records the latest response to the lookup `name`, and returns the instances that the task should see. */
  update(name: string, response: ServiceRegistrationsResponse): readonly RegionInstance[] {
    const lookup = this.#merge(name, response);
    const known = this.#known();
    known.delete(name);
    let bytes = heapBytes(known) + heapBytes(lookup);
    for (const oldest of known) {
      if (bytes <= BYTES_MAX) break;
      bytes -= heapBytes(oldest);
      known.delete(oldest[0]);
    }
    // Sort by name, so that the file changes only when the instances do.
    this.#write([...known.set(name, lookup)].sort(([a], [b]) => compareText(a, b)));
    return lookup.instances;
  }

  /** Like `update`, but records nothing. */
  peek(name: string, response: ServiceRegistrationsResponse): readonly RegionInstance[] {
    return this.#merge(name, response).instances;
  }

  #known(): Map<string, Lookup> {
    this.#lookups ??= this.#read();
    return this.#lookups;
  }

  #merge(name: string, { Registrations, Meta }: ServiceRegistrationsResponse): Lookup {
    const last = this.#known().get(name);
    const { OfRows = [], Copied = [], Missing = [] } = Meta?.Regions ?? {};
    const missing = Missing.map(({ Region }) => Region);
    const kept = [...Copied, ...missing].filter((region) => last !== undefined && !last.unknown.includes(region));
    const answered = Registrations.map((it, row) => ({ ...it, Region: OfRows[row] ?? "" }));
    const instances = [
      ...answered.filter(({ Region }) => !kept.includes(Region)),
      ...(last?.instances ?? []).filter(({ Region }) => kept.includes(Region)),
    ].sort((a, b) => Number(a.Region > b.Region) - Number(a.Region < b.Region));
    return { instances, unknown: missing.filter((region) => !kept.includes(region)) };
  }

  #read(): Map<string, Lookup> {
    try {
      const { format, lookups } = JSON.parse(readIfThere(this.#path) ?? "{}");
      return new Map(format === FORMAT ? lookups : []);
    } catch (err) {
      this.#logger.warn({ err, path: this.#path }, "cannot read the last known service instances; ignoring them");
      return new Map();
    }
  }

  #write(lookups: readonly (readonly [string, Lookup])[]): void {
    const text = JSON.stringify({ format: FORMAT, lookups });
    if (text === this.#written) return;
    try {
      writeAtomic(this.#path, text, { mkdir: true });
      this.#written = text;
    } catch (err) {
      this.#logger.warn({ err, path: this.#path }, "cannot store the last known service instances");
    }
  }
}
