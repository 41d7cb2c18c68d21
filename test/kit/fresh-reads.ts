// Checks promise 4 from outside: a default read on any server finds a job whose registration was acknowledged before.
import { setTimeout as sleep } from "node:timers/promises";
import { call } from "./api.ts";
import type { Machine } from "./machines.ts";

const PAUSE_MS = 25;
/** A server that cannot tell whether it is current does not answer, and the next read must not wait for it. */
const TIMEOUT_MS = 200;

export class FreshReads implements AsyncDisposable {
  /** Reads that found the job, or said that there is none. */
  answered = 0;
  /** For each that said so, the server's name. */
  readonly stale: string[] = [];
  readonly #loops: Promise<unknown>;
  #isStopped = false;

  /** `newestJob`: the ID of the job that was acknowledged last. */
  constructor(servers: readonly Machine[], newestJob: () => string | undefined) {
    this.#loops = Promise.all(servers.map((server) => this.#read(server, newestJob)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await this.#loops;
  }

  async #read({ name, http }: Machine, newestJob: () => string | undefined): Promise<void> {
    for (; !this.#isStopped; await sleep(PAUSE_MS)) {
      const id = newestJob();
      if (id === undefined) continue;
      const answer = await call("GET", `${http}/v1/job/${id}`, undefined, { timeoutMs: TIMEOUT_MS }).catch(() => {});
      if (answer?.status === 200 || answer?.status === 404) this.answered++;
      if (answer?.status === 404) this.stale.push(name);
    }
  }
}
