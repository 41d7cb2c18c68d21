// Plays a drawn job on one system, as its operator would. Every step waits for a state, never for a time.
import { join } from "node:path";
import { until } from "@steppe/runtime/internal";
import type { Json } from "../../support/api.ts";
import type { Session } from "../session.ts";
import { jobText } from "./job-text.ts";
import { observeDeployment, observeOutcome, observeServices, observeTasks } from "./observe.ts";
import type { JobPlan, Release } from "./plan.ts";
import { Records } from "./records.ts";

const hasEnded = ({ ClientStatus, TaskStates }: Json): boolean =>
  ["complete", "failed"].includes(ClientStatus) &&
  Object.values<Json>(TaskStates ?? {}).every(({ State }) => State === "dead");

export class Player {
  readonly #s: Session;
  readonly #job: JobPlan;
  readonly #folder: string;
  /** The job that has the allocations: the drawn one, or its child. */
  #id: string;
  /** Lets the tasks exit that are held while they stop. */
  #endHold: (() => void) | undefined;

  constructor(session: Session, job: JobPlan) {
    this.#s = session;
    this.#job = job;
    this.#folder = join(session.system.folder, "records", session.namespace);
    this.#id = job.id;
  }

  async play(): Promise<void> {
    const s = this.#s;
    for (const [version, release] of this.#job.releases.entries()) {
      if (release.isSuperseded) this.#endHold ??= this.#hold(await this.#running());
      await s.register(jobText(this.#job, release, this.#folder));
      await this.#launch();
      if (this.#endHold !== undefined) await this.#untilReceived(version);
      if (release.isSuperseded) continue;
      this.#endHold?.();
      this.#endHold = undefined;
      if (version === 0 && this.#job.agentRestarts?.whenSteady) await this.#restartWhenSteady(release);
      if (release.update !== undefined) await this.#deploy(version, release);
      const endsByItself = !release.isBad && release.ending !== "stopped";
      const allocations = endsByItself ? await this.#runToEnd() : await this.#settle();
      observeOutcome(s, `version ${version}`, await s.api("GET", this.#path()), allocations);
      if (!release.isBad && !endsByItself) await this.#observeServices(`version ${version}`, release, allocations);
    }
    await this.#stop();
    const ended = await this.#until("all tasks have ended", (all) => all.every(hasEnded));
    const whole = await Promise.all(ended.map(({ ID }) => s.api("GET", `/v1/allocation/${ID}`)));
    observeTasks(
      s,
      whole.flatMap((it) => this.#records(it) ?? []),
      whole,
      this.#job,
    );
  }

  /** Nomad does not pass on the order or the disk through an allocation that is stopped before its node has it. */
  async #untilReceived(version: number): Promise<void> {
    await this.#until(`a node has the allocation of version ${version}`, async (all) => {
      const { ID } = all.find(({ JobVersion }) => JobVersion === version) ?? {};
      return ID !== undefined && (await this.#s.request("GET", `/v1/client/allocation/${ID}/checks`)).status === 200;
    });
  }

  async #restartWhenSteady({ count, update, isBad }: Release): Promise<void> {
    await this.#until("the first release is steady", (all) => {
      const steady = all.filter((it) => this.#records(it)?.isSteady);
      const isJudged = update === undefined || isBad || steady.every((it) => it.DeploymentStatus?.Healthy);
      return steady.length === count && isJudged;
    });
    await this.#s.system.restartNodeAgents();
  }

  async #stop(): Promise<void> {
    const mode = this.#job.agentRestarts?.whenStopping;
    const running = mode === undefined ? [] : await this.#running();
    const endHold = this.#hold(running);
    await this.#s.api("DELETE", this.#path());
    if (mode === undefined) return;
    await until("all allocations have their signal", async () => running.every((it) => it.isSignalled));
    const finishStop = async () => {
      await until("the restarted agents repeat the signal", async () => running.every((it) => it.isSignalledAgain));
      endHold();
    };
    await this.#s.system.restartNodeAgents({ withoutServers: mode === "without servers", meanwhile: finishStop });
  }

  async #running(): Promise<Records[]> {
    return (await this.#allocations()).filter((it) => !hasEnded(it)).flatMap((it) => this.#records(it) ?? []);
  }

  #hold(allocations: readonly Records[]): () => void {
    const ends = allocations.map((it) => it.hold());
    return () => {
      for (const end of ends) end();
    };
  }

  async #launch(): Promise<void> {
    const { dispatch, isPeriodic } = this.#job;
    if (dispatch !== undefined) {
      const Payload = dispatch.payload && Buffer.from(dispatch.payload).toString("base64");
      this.#id = (await this.#s.api("PUT", this.#path("/dispatch"), { Meta: dispatch.meta, Payload })).DispatchedJobID;
    }
    if (isPeriodic) {
      const { EvalID } = await this.#s.api("PUT", this.#path("/periodic/force"));
      this.#id = (await this.#s.api("GET", `/v1/evaluation/${EvalID}`)).JobID;
    }
  }

  /**
   * Waits until the deployment of this version has ended, and also the deployment of any version that it reverts to.
   */
  async #deploy(version: number, release?: Release): Promise<void> {
    let deployment: Json;
    await this.#until(`the deployment of version ${version} has ended`, async (all) => {
      if (release?.isBad) this.#cue(all);
      deployment = (await this.#s.api("GET", this.#path("/deployments"))).find((it: Json) => it.JobVersion === version);
      const { DesiredCanaries, HealthyAllocs, Promoted, AutoPromote } = deployment?.TaskGroups[this.#job.group] ?? {};
      if (DesiredCanaries > 0 && HealthyAllocs >= DesiredCanaries && !Promoted && !AutoPromote)
        await this.#s.api("PUT", `/v1/deployment/promote/${deployment.ID}`, { DeploymentID: deployment.ID, All: true });
      return ["successful", "failed"].includes(deployment?.Status);
    });
    observeDeployment(this.#s, deployment);
    if (deployment.StatusDescription.includes("rolling back to")) await this.#deploy(version + 1);
  }

  #runToEnd(): Promise<Json[]> {
    return this.#whenScheduled("the job has ended", async (all) => {
      this.#cue(all);
      return all.length > 0 && all.every(hasEnded) && (await this.#s.api("GET", this.#path())).Status === "dead";
    });
  }

  #settle(): Promise<Json[]> {
    const isSettled = (it: Json) => hasEnded(it) || (it.DesiredStatus === "run" && this.#isSteady(it));
    return this.#whenScheduled("every allocation is steady", (all) => all.length > 0 && all.every(isSettled));
  }

  /** An allocation whose task is due to fail on its cue does not count as steady. */
  #isSteady(allocation: Json): boolean {
    const records = this.#records(allocation);
    return records?.isSteady === true && records.release.ending !== "task fails";
  }

  /** Nomad's nodes register services a little after they report the tasks. */
  async #observeServices(label: string, { tags, tasks }: Release, allocations: Json[]): Promise<void> {
    if (tags.length === 0) return;
    const wanted = allocations.filter((it) => !hasEnded(it)).length * (1 + tasks.filter((it) => it.tags).length);
    const isCurrent = ({ ServiceName, Tags }: Json) => ServiceName !== "of-group" || Tags.length === tags.length;
    await this.#until("all services are registered", async () => {
      const services: Json[] = (await this.#s.api("GET", this.#path("/services"))) ?? [];
      return services.length === wanted && services.every(isCurrent);
    });
    await observeServices(this.#s, label, allocations);
  }

  #cue(allocations: Json[]): void {
    for (const records of allocations.map((it) => this.#records(it))) if (records?.isSteady) records.cue();
  }

  /** As `#until`, once the scheduler has nothing left to do. */
  #whenScheduled(what: string, done: (all: Json[]) => boolean | Promise<boolean>): Promise<Json[]> {
    return this.#until(what, async (all) => {
      if (!(await done(all))) return false;
      const evaluations: Json[] = await this.#s.api("GET", this.#path("/evaluations"));
      const state = (list: Json[]) =>
        list
          .map(({ ID, ModifyIndex }) => `${ID} ${ModifyIndex}`)
          .sort()
          .join();
      return evaluations.every(({ Status }) => Status !== "pending") && state(await this.#allocations()) === state(all);
    });
  }

  /** Returns the allocations for which `done` held. It polls, as it also waits for the tasks' files. */
  async #until(what: string, done: (all: Json[]) => boolean | Promise<boolean>): Promise<Json[]> {
    let all: Json[] = [];
    const attempt = async () => {
      all = await this.#allocations();
      return (await done(all)) && all;
    };
    return await until(what, attempt).catch((error: Error) => {
      throw new Error([error.message, error.cause ?? "", ...all.map(describe)].join("\n"));
    });
  }

  #allocations(): Promise<Json[]> {
    return this.#s.api("GET", this.#path("/allocations"));
  }

  #records(allocation: Json): Records | undefined {
    return Records.of(allocation, this.#job, this.#folder);
  }

  #path(suffix = ""): string {
    return `/v1/job/${encodeURIComponent(this.#id)}${suffix}`;
  }
}

function describe({ Name, JobVersion, DesiredStatus, ClientStatus, TaskStates }: Json): string {
  const tasks = Object.entries<Json>(TaskStates ?? {}).map(
    ([name, { Events }]) => `\n  ${name}: ${Events.map((it: Json) => it.DisplayMessage).join("; ")}`,
  );
  return `${Name}, version ${JobVersion}, ${DesiredStatus}/${ClientStatus}${tasks.join("")}`;
}
