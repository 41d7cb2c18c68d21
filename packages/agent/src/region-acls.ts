import { askForAcls } from "@steppe/api";
import { pause, within } from "@steppe/concurrency";
import { type Call, type Clock, type RegionServices, SteppeError } from "@steppe/model";

/** How long a request waits for a server's answer, if the node can do without one. */
const BRIEF_MS = 1000;
const WATCH_TIMEOUT_MS = 10_000;
const WATCH_PAUSE_MS = 1000;

/**
 * Whether the servers have ACLs on, for an agent that is not a server. Its own configuration may have no `acl` block,
 * and the servers may turn ACLs on while it runs.
 */
export class RegionAcls {
  readonly #acl: RegionServices["acl"];
  readonly #clock: Clock;
  readonly #closing = new AbortController();
  #areOn: boolean;
  /** Undefined until a server has answered. */
  #wereEverOn: boolean | undefined;

  /** `assumed` is the value of `areOn` until a server has answered. */
  constructor(acl: RegionServices["acl"], assumed: boolean, clock: Clock) {
    this.#acl = acl;
    this.#areOn = assumed;
    this.#clock = clock;
  }

  /** The latest answer. */
  get areOn(): boolean {
    return this.#areOn;
  }

  /** Asks a server now. If none answers, rejects, unless servers have answered before and never had ACLs on. */
  async ask({ signal, timeoutMs }: Call): Promise<boolean> {
    if (this.#wereEverOn === false) {
      const late = () => new Error("no server answered");
      // `timeoutMs` applies to each server, so the whole needs a limit of its own.
      await within(this.#clock, BRIEF_MS, late, (brief) => this.#learn({ signal: brief, timeoutMs })).catch(() => 0);
    } else {
      await this.#learn({ signal, timeoutMs }).catch((cause: unknown) => {
        const text = "No known server is reachable, so this node cannot tell whether the request needs an ACL token";
        throw cause instanceof SteppeError ? new SteppeError(cause.code, text, { cause }) : cause;
      });
    }
    return this.#areOn;
  }

  /**
   * Keeps the answer current while ACLs are off, so that a node that later loses its servers does not go by an old one.
   * A server must restart to turn them on, which ends the blocking query. Never rejects.
   */
  async watch(): Promise<void> {
    const { signal } = this.#closing;
    const call = { signal, timeoutMs: WATCH_TIMEOUT_MS };
    do {
      try {
        const index = await this.#learn(call);
        if (!this.#wereEverOn) await this.#learn(call, Math.max(index, 1));
      } catch {
        // No server is reachable, which the node's session logs, or ACLs are on, which the next turn learns.
      }
    } while (!this.#wereEverOn && (await pause(this.#clock, WATCH_PAUSE_MS, signal)));
  }

  close(): void {
    this.#closing.abort();
  }

  async #learn(call: Call, after?: number): Promise<number> {
    const { areOn, index } = await askForAcls(this.#acl, call, after);
    this.#areOn = areOn;
    this.#wereEverOn ||= areOn;
    return index;
  }
}
