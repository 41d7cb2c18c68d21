// Garbage collection affects a whole region, and many sequences share one. So a collection waits until each sequence
// that is being played has reached a collection of its own.
import { until } from "@steppe/runtime/internal";
import type { Json } from "../../support/api.ts";
import { Session } from "../session.ts";
import type { System } from "../systems.ts";
import { EDITS, jobOf } from "./jobs.ts";

export class Collector {
  readonly #session: Session;
  #playing = 0;
  #waiting = 0;
  #next = Promise.withResolvers<void>();
  #collecting: Promise<void> = Promise.resolve();
  #markers = 0;

  constructor(system: System) {
    this.#session = new Session(system, "default");
  }

  async during<T>(play: () => Promise<T>): Promise<T> {
    this.#playing += 1;
    try {
      await this.#collecting;
      return await play();
    } finally {
      this.#playing -= 1;
      this.#collectIfAllWait(false);
    }
  }

  /** Call only within `during`. */
  collect(forwarded: boolean): Promise<void> {
    const { promise } = this.#next;
    this.#waiting += 1;
    this.#collectIfAllWait(forwarded);
    return promise;
  }

  #collectIfAllWait(forwarded: boolean): void {
    if (this.#waiting === 0 || this.#waiting < this.#playing) return;
    const { resolve, reject } = this.#next;
    this.#waiting = 0;
    this.#next = Promise.withResolvers();
    this.#collecting = this.#collectNow(forwarded).then(resolve, reject);
  }

  async #collectNow(forwarded: boolean): Promise<void> {
    const session = this.#session;
    if (session.system.name === "Steppe")
      return await session.via(forwarded ? "west" : "east").api("PUT", "/v1/system/gc");
    // Nomad responds at once, and collects deployments after jobs, evaluations and allocations.
    const marker = await this.#cancelledDeployment();
    await session.api("PUT", "/v1/system/gc");
    const isGone = async () => (await session.request("GET", `/v1/deployment/${marker}`)).status === 404;
    await until("Nomad has collected garbage", isGone);
  }

  /** Each version of a job that fits no node cancels the deployment of the version before it. */
  async #cancelledDeployment(): Promise<string> {
    const update = { MaxParallel: 1, Canary: 0, AutoRevert: false, AutoPromote: false, HealthCheck: "manual" } as const;
    for (;;) {
      const all: Json[] = await this.#session.api("GET", "/v1/deployments");
      const cancelled = all.find(({ Status }) => Status === "cancelled");
      if (cancelled) return cancelled.ID;
      const release = this.#markers++;
      const Job = jobOf({
        kind: "service",
        counts: [1],
        behaviour: "runs",
        release,
        rescheduling: "never",
        update,
        stop: false,
      });
      EDITS.Constraints(Job, 0);
      const { EvalID } = await this.#session.api("PUT", "/v1/jobs", { Job });
      await this.#session.until(`/v1/evaluation/${EvalID}`, ({ Status }) => Status === "complete");
    }
  }
}
