// Plays a sequence on one system, and records what a user sees after each call.
import { randomUUID } from "node:crypto";
import { until } from "@steppe/runtime/internal";
import type { Answer, Json } from "../../support/api.ts";
import { normalize } from "../compare.ts";
import { Session } from "../session.ts";
import type { System } from "../systems.ts";
import { correctNomad, skips } from "./allowances.ts";
import { Collector } from "./collector.ts";
import type { Call } from "./draw.ts";
import { EDITS, JOB_ID, jobOf, jobPath } from "./jobs.ts";
import { type Step, type View, Viewer } from "./view.ts";

export class Player {
  readonly system: System;
  readonly #collector: Collector;

  constructor(system: System) {
    this.system = system;
    this.#collector = new Collector(system);
  }

  /** Plays in a new namespace, until the sequence ends or `goesOn` returns false. */
  play(calls: readonly Call[], goesOn: (steps: readonly Step[]) => boolean = () => true): Promise<Step[]> {
    return this.#collector.during(async () => {
      const session = new Session(this.system, randomUUID());
      await session.api("PUT", `/v1/namespace/${session.namespace}`, { Name: session.namespace });
      const viewer = new Viewer(session);
      const steps: Step[] = [];
      try {
        for (const call of calls) {
          steps.push(await this.#step(session, viewer, call, steps.at(-1)?.view ?? {}));
          if (!goesOn(steps)) break;
        }
        return steps;
      } finally {
        for (const { ID } of await session.api("GET", "/v1/jobs"))
          await session.api("DELETE", `${jobPath(ID)}?purge=true`);
      }
    });
  }

  async #step(session: Session, viewer: Viewer, call: Call, before: View): Promise<Step> {
    const job = (call.onChild && Object.values(before).findLast(({ facts }) => facts.ID !== JOB_ID)) || before[JOB_ID];
    const isSteppe = this.system.name === "Steppe";
    const listed = skips(call, job);
    let answer = listed === undefined ? "200" : `skipped: ${listed}`;
    if (call.name === "collect") await this.#collector.collect(call.forwarded);
    else if (listed === undefined) {
      const entry = isSteppe && call.forwarded ? "west" : "east";
      answer = describe(await send(session.via(entry), call, job?.facts.ID ?? JOB_ID));
    }
    return { answer, view: await viewer.view(async (id) => void (isSteppe || (await correctNomad(session, id)))) };
  }
}

function describe({ status, text }: Answer<Json>): string {
  return status === 200 ? "200" : `${status} ${normalize(text.trim(), "\0")}`;
}

async function send(session: Session, call: Exclude<Call, { name: "collect" }>, id: string): Promise<Answer<Json>> {
  const path = jobPath(id);
  const put = (to: string, body: object = {}) => session.request("PUT", to, body);
  switch (call.name) {
    case "register":
      return await put("/v1/jobs", { Job: jobOf(call.spec) });
    case "stop":
    case "purge":
      return await session.request("DELETE", `${path}?purge=${call.name === "purge"}`);
    case "scale":
      return await put(`${path}/scale`, { Count: call.count, Target: { Group: call.group } });
    case "untag":
      return await session.request("DELETE", `${path}/versions/${call.tag}/tag`);
    case "evaluate":
      return await put(`${path}/evaluate`, { JobID: id, EvalOptions: { ForceReschedule: call.force } });
    case "dispatch":
      return await put(`${path}/dispatch?idempotency_token=${call.token}`, { JobID: id });
    case "launch": {
      // A launch's ID has only the second, and Nomad overwrites a child with the same ID.
      const second = Math.floor(Date.now() / 1000);
      await until("the next second", () => Date.now() >= (second + 1) * 1000);
      return await put(`${path}/periodic/force`);
    }
    case "promote":
    case "fail": {
      const { body: latest } = await session.request("GET", `${path}/deployment`);
      if (latest?.Status !== "running") return { status: 404, text: "no running deployment" } as Answer<Json>;
      return await put(`/v1/deployment/${call.name}/${latest.ID}`, { DeploymentID: latest.ID, All: true });
    }
  }
  const read = await session.request("GET", path);
  if (read.status !== 200) return { ...read, text: "job not found" };
  const Job = read.body;
  switch (call.name) {
    case "start":
      return await put(path, { Job: { ...Job, Stop: false } });
    case "edit":
      EDITS[call.field](Job, call.n);
      return await put(path, { Job });
  }
  const JobVersion = Math.max(0, Job.Version - call.back);
  switch (call.name) {
    case "tag":
      return await put(`${path}/versions/${call.tag}/tag`, { Version: JobVersion });
    case "revert":
      return await put(`${path}/revert`, { JobID: id, JobVersion });
    case "mark":
      return await put(`${path}/stable`, { JobID: id, JobVersion, Stable: call.stable });
  }
}
