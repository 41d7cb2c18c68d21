// Checks promise 4 from outside: a default read on any server finds a job whose registration was acknowledged before.
import { setTimeout as sleep } from "node:timers/promises";
import { call } from "./api.ts";
import type { Machine } from "./machines.ts";

const PAUSE_MS = 25;
/** A server that cannot tell whether it is current does not answer, so the next read starts. A late answer still counts. */
const WAIT_MS = 200;

export class FreshReads implements AsyncDisposable {
  /** Reads that found the job, or said that there is none. */
  answered = 0;
  /** For each that said so, the server's name. */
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
