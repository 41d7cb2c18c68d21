import { setTimeout as sleep } from "node:timers/promises";
import { request, until } from "@steppe/cluster";
import { apiAt } from "@steppe/cluster/api";

const PAUSE_MS = 50;
const TIMEOUT_MS = 1_000;

/**
 * Sends requests to the demo's service, "shop", in a loop. It knows only Steppe's API addresses, and is not notified of
 * faults.
 */
export class Customer implements AsyncDisposable {
  succeeded = 0;
  failed = 0;
  #last: { readonly region: string; readonly url: string } | undefined;
  #isStopped = false;
  readonly #running: Promise<void>;

  /**
   * Each request looks up the service at the first of `apis`, and tries the next API if the lookup or the instance
   * fails.
   */
  constructor(apis: readonly string[]) {
    this.#running = this.#run(apis);
  }

  /** Waits for a new response from one of these regions. */
  responseFrom(...regions: readonly string[]): Promise<{ readonly region: string; readonly url: string }> {
    this.#last = undefined;
    return until(`${regions.join(" or ")} responds`, () => regions.includes(this.#last?.region ?? "") && this.#last);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  async #run(apis: readonly string[]): Promise<void> {
    while (!this.#isStopped) {
      let hasSucceeded = false;
      for (const api of apis) hasSucceeded ||= await this.#requestThrough(api).catch(() => false);
      if (hasSucceeded) this.succeeded++;
      else this.failed++;
      await sleep(PAUSE_MS);
    }
  }

  async #requestThrough(api: string): Promise<boolean> {
    const lookup = { id: "shop", query: { nearest: true } };
    const instances = await apiAt(api, undefined, TIMEOUT_MS).call("GET /v1/service/{id}", lookup);
    const instance = instances[this.succeeded % instances.length];
    if (instance === undefined) return false;
    const url = `http://${instance.Address}:${instance.Port}/`;
    const { status, text } = await request("GET", url, undefined, { timeoutMs: TIMEOUT_MS });
    if (status === 200) this.#last = { region: text, url };
    return status === 200;
  }
}
