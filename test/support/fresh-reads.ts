// Checks promise 4 from outside: a default read on any server finds a job whose registration was acknowledged before.
import { setTimeout as sleep } from "node:timers/promises";
import { call } from "./api.ts";
import type { Machine } from "./machines.ts";

const PAUSE_MS = 25;
/** How long to wait before the next read, since a server that may be stale does not respond. Late responses count. */
const WAIT_MS = 200;

export class FreshReads implements AsyncDisposable {
  /** The number of reads that returned 200 or 404. */
  answered = 0;
  /** The server's name for each read that returned 404. */
  readonly stale: string[] = [];
  readonly #loops: Promise<unknown>;
  readonly #stop = new AbortController();

  /** `newestJob`: the ID of the job that was acknowledged last. */
  constructor(servers: readonly Machine[], newestJob: () => string | undefined) {
    this.#loops = Promise.all(servers.map((server) => this.#loop(server, newestJob)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#loops;
  }

  async #loop(server: Machine, newestJob: () => string | undefined): Promise<void> {
    for (; !this.#stop.signal.aborted; await sleep(PAUSE_MS)) {
      const id = newestJob();
      if (id !== undefined) await Promise.race([this.#read(server, id), sleep(WAIT_MS)]);
    }
  }

  async #read({ name, http }: Machine, id: string): Promise<void> {
    const answer = await call("GET", `${http}/v1/job/${id}`, undefined, { signal: this.#stop.signal }).catch(() => {});
    if (answer?.status === 200 || answer?.status === 404) this.answered++;
    if (answer?.status === 404) this.stale.push(name);
  }
}
