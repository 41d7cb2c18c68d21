// The one clock of a node agent. Its `wallNs` follows the machine's uptime and not its wall clock, so the difference of
// any two stamps is a true duration, also across a restart of the agent.
//
// 1. The wall clock only gives the first reading. Each response to a heartbeat or registration tells how far the
//    region's time is from this clock, and `../region-time.ts` adds that to what leaves the node.
// 2. The offset changes only if a response refutes it, so a repeated report has the same times.
// 3. A reboot resets the uptime. The region's time then tells how long the node was away; without a server, the wall
//    clock has to.
import { join } from "node:path";
import { type Clock, type Logger, MILLISECOND } from "@steppe/model";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import { BOOT_ID } from "@steppe/runtime/process-stat";
import { readIfThere } from "../read-if-there.ts";
import type { OffsetClock } from "../region-time.ts";
import type { Connect } from "../server-api.ts";

/** More than the servers of a region disagree by. */
const TOLERANCE_MS = 250;

export interface NodeClockDeps {
  /** The machine's. */
  readonly clock: Clock;
  readonly uptimeMs: () => number;
  /** Called with the machine's wall clock minus the region's time. */
  readonly onSkew?: ((skewMs: number) => void) | undefined;
  readonly logger: Logger;
}

interface Stored {
  readonly bootId: string;
  /** This clock's reading when the uptime was 0. */
  readonly bootMs: number;
  readonly offsetMs: number;
}

export class NodeClock implements OffsetClock {
  readonly monotonicMs: Clock["monotonicMs"];
  readonly after: Clock["after"];
  readonly alarm?: NonNullable<Clock["alarm"]>;
  readonly afterTurn?: NonNullable<Clock["afterTurn"]>;
  /** Whether the stamps of an earlier agent process are known to be on this clock. */
  readonly isContinued: boolean;
  readonly #deps: NodeClockDeps;
  readonly #file: string;
  #bootMs: number;
  #offsetMs: number;
  /** The uptime minus the monotonic time. It grows while the machine is suspended. */
  #uptimeLeadMs = Number.NEGATIVE_INFINITY;
  /** After a reboot, until `hold`. */
  #maySet: boolean;

  constructor(stateDir: string, deps: NodeClockDeps) {
    const { clock } = deps;
    this.#deps = deps;
    this.#file = join(stateDir, "clock.json");
    this.monotonicMs = () => clock.monotonicMs();
    this.after = (ms, signal) => clock.after(ms, signal);
    if (clock.alarm) this.alarm = clock.alarm;
    if (clock.afterTurn) this.afterTurn = clock.afterTurn;
    const stored = read(this.#file);
    this.isContinued = BOOT_ID !== "" && stored?.bootId === BOOT_ID;
    this.#maySet = stored !== undefined && !this.isContinued;
    this.#offsetMs = stored?.offsetMs ?? 0;
    const byWallMs = this.#machineMs() - this.#offsetMs - this.#uptimeMs();
    this.#bootMs = stored !== undefined && this.isContinued ? stored.bootMs : byWallMs;
  }

  readonly wallNs = (): number => Math.round(this.#bootMs + this.#uptimeMs()) * MILLISECOND;

  get regionOffsetNs(): number {
    return this.#offsetMs * MILLISECOND;
  }

  /** Call this before anything measures a duration. From then on, the clock never jumps. */
  hold(): void {
    this.#maySet = false;
    this.#save();
  }

  /** Learns the region's time from the calls that go through the result. */
  observing(connect: Connect): Connect {
    return (address) => {
      const server = connect(address);
      return {
        ...server,
        register: (request, signal) => this.#timed(() => server.register(request, signal)),
        heartbeat: (request, signal) => this.#timed(() => server.heartbeat(request, signal)),
      };
    };
  }

  async #timed<T extends { readonly Time?: number | undefined }>(call: () => Promise<T>): Promise<T> {
    const sentMs = this.#uptimeMs();
    const response = await call();
    const [nowMs, machineMs] = [this.#uptimeMs(), this.#machineMs()];
    // A server of 0.5.0 sends no time, and compares the node's with its own wall clock.
    const regionMs = response.Time === undefined ? machineMs : response.Time / MILLISECOND;
    // The server read its clock at some moment of the round trip.
    const errorOf = (ms: number) => Math.round(Math.min(ms - regionMs, Math.max(0, ms - regionMs - (nowMs - sentMs))));
    this.#deps.onSkew?.(errorOf(machineMs) || 0);
    const believedMs = this.#bootMs + nowMs + this.#offsetMs;
    if (Math.abs(errorOf(believedMs)) <= TOLERANCE_MS) return response;
    if (this.#maySet) this.#bootMs += regionMs - believedMs;
    else this.#offsetMs += Math.round(regionMs - believedMs);
    this.#save();
    return response;
  }

  #machineMs(): number {
    return this.#deps.clock.wallNs() / MILLISECOND;
  }

  /** The system's uptime has steps of 10 ms, which the monotonic time fills in. */
  #uptimeMs(): number {
    const monotonicMs = this.monotonicMs();
    this.#uptimeLeadMs = Math.max(this.#uptimeLeadMs, this.#deps.uptimeMs() - monotonicMs);
    return monotonicMs + this.#uptimeLeadMs;
  }

  #save(): void {
    const stored: Stored = { bootId: BOOT_ID, bootMs: this.#bootMs, offsetMs: this.#offsetMs };
    try {
      writeAtomic(this.#file, JSON.stringify(stored));
    } catch (err) {
      this.#deps.logger.warn({ err }, "cannot save the node's clock");
    }
  }
}

/** A file that a power loss has damaged counts as missing. */
function read(file: string): Stored | undefined {
  try {
    const stored = JSON.parse(readIfThere(file) ?? "") as Stored;
    return Number.isFinite(stored.bootMs + stored.offsetMs) ? stored : undefined;
  } catch {
    return undefined;
  }
}
