// Which allocations run where. The operating system or Docker decides, because servers keep listing the allocations of a
// crashed node, and list nothing while they are down. Only servers know an allocation's job, so their last list is kept.
import type { AllocListStub, Job } from "@steppe/api-client";
import { agentOf, callServer, readRegion, runningServers } from "@steppe/cluster/jobs";
import { isOfJob } from "../schema/job.ts";
import type { AllocationRecord } from "../schema/result.ts";
import { type ChaosTarget, regionNames } from "./target.ts";

export interface Allocation extends AllocationRecord {
  readonly region: string;
  /** Undefined if it could not be read. */
  readonly spec: Job | undefined;
  /** Of its tasks. */
  readonly drivers: readonly string[];
  /** The servers list it as running, but it has no process to look for: it is on a simulated node, or a mock. */
  readonly isSimulated: boolean;
}

export class Inventory {
  readonly #target: ChaosTarget;
  readonly #lists = new Map<string, readonly Allocation[]>();
  /** The regions whose last list could not be renewed. */
  readonly #outdated = new Set<string>();
  readonly #specs = new Map<string, Job>();

  constructor(target: ChaosTarget) {
    this.#target = target;
  }

  async refresh(regions: readonly string[] = regionNames(this.#target.parts)): Promise<void> {
    await Promise.all(regions.map((region) => this.#refresh(region)));
  }

  /** Those of the last `refresh` that run now, ordered by job and name. Frozen ones do not run. */
  async running(region: string): Promise<Allocation[]> {
    const live = new Set(await this.#target.liveAllocations(region));
    return (this.#lists.get(region) ?? []).filter((it) => live.has(it.id) || this.#isSimulating(it));
  }

  /** With `isStrict`, only real tasks count. Rejects if the job of one is unknown, because the count could be wrong. */
  async count(region: string, job: string | undefined, isStrict: boolean): Promise<number> {
    const live = await this.#target.liveAllocations(region);
    await this.#refresh(region);
    const listed = this.#lists.get(region) ?? [];
    const ids = new Set([...live, ...listed.filter((it) => !isStrict && this.#isSimulating(it)).map(({ id }) => id)]);
    if (job === undefined) return ids.size;
    const jobs = new Map(listed.map((it) => [it.id, it.job]));
    const unknown = [...ids].find((id) => !jobs.has(id));
    if (unknown !== undefined)
      throw new Error(`cannot find the job of allocation ${unknown.slice(0, 8)}: no server in ${region} lists it`);
    return [...ids].filter((id) => isOfJob(jobs.get(id) ?? "", job)).length;
  }

  /** A mock task lives inside its node agent. Of a simulated node, only the servers can tell. */
  #isSimulating({ isSimulated, node, region }: Allocation): boolean {
    const agent = this.#target.parts.find(({ id }) => id === node);
    return isSimulated && (agent === undefined ? !this.#outdated.has(region) : agent.state === "running");
  }

  async #refresh(region: string): Promise<void> {
    const query = { namespace: "*", task_states: false, stale: true };
    const replies = await Promise.allSettled(
      runningServers(this.#target, region).map((it) => callServer(this.#target, it, "GET /v1/allocations", { query })),
    );
    // A stale read does not wait for a log that is down, but a server that is cut off from its log has an old list.
    const [newest] = replies
      .flatMap((it) => (it.status === "fulfilled" ? [it.value] : []))
      .sort((a, b) => indexOf(b) - indexOf(a));
    if (newest === undefined) return void this.#outdated.add(region);
    const list: Allocation[] = [];
    for (const stub of newest) list.push(await this.#describe(region, stub));
    // A wiped region has forgotten allocations whose tasks may still run.
    const ids = new Set(list.map(({ id }) => id));
    for (const it of this.#lists.get(region) ?? []) if (!ids.has(it.id)) list.push({ ...it, isSimulated: false });
    const { compare } = new Intl.Collator("en", { numeric: true });
    this.#lists.set(
      region,
      list.sort((a, b) => compare(`${a.name} ${a.node}`, `${b.name} ${b.node}`)),
    );
    this.#outdated.delete(region);
  }

  async #describe(region: string, stub: AllocListStub): Promise<Allocation> {
    const { ID: id, Name: name, JobID: job, Namespace: namespace, NodeName, ClientStatus } = stub;
    const agent = agentOf(this.#target, NodeName);
    const spec = agent && (await this.#specOf(region, stub));
    const tasks = (spec?.TaskGroups?.find(({ Name }) => Name === stub.TaskGroup)?.Tasks ?? []).filter(
      ({ Lifecycle }) => !Lifecycle || Lifecycle.Sidecar,
    );
    const drivers = tasks.map(({ Driver }) => Driver);
    const isMock = drivers.length > 0 && drivers.every((it) => it === "mock_driver");
    const isSimulated = ClientStatus === "running" && (agent === undefined || isMock);
    const node = agent?.id ?? NodeName;
    return { id, name, job, namespace, node, tasks: tasks.map(({ Name }) => Name), region, spec, drivers, isSimulated };
  }

  async #specOf(region: string, stub: AllocListStub): Promise<Job | undefined> {
    const { JobID: id, Namespace: namespace, JobVersion, ClientStatus } = stub;
    const key = JSON.stringify([region, namespace, id, JobVersion]);
    if (this.#specs.has(key) || ["complete", "failed"].includes(ClientStatus)) return this.#specs.get(key);
    const options = { id, namespace, query: { stale: true } };
    const spec = await readRegion(this.#target, region, "GET /v1/job/{id}", options).catch(() => undefined);
    if (spec !== undefined) this.#specs.set(key, spec);
    return spec;
  }
}

function indexOf(list: readonly AllocListStub[]): number {
  return list.reduce((most, { ModifyIndex }) => Math.max(most, ModifyIndex), 0);
}
