// Checks that the API never reports more than really runs. A client keeps polling randomly chosen regions.
import { type JobRegions, type RegionStatus, ServiceGetRequest, type ServiceRegistration } from "@steppe/proto";
import { Client } from "../../workload/client.ts";
import type { World } from "../../world/world.ts";
import { type Facts, SILENCE_MS, sum } from "../facts.ts";
import type { History } from "../history.ts";
import { JOB_ID } from "../job.ts";

const EVERY_MS = 1500;
/**
 * A server may delay its response waiting for a region that has just been lost, so the checks accept data up to this
 * old.
 */
const TIMEOUT_MS = 3000;

/**
 * Starts polling, and returns a function that checks the responses so far. Call the function after each sample of the
 * regions' true state, because a response can be newer than the previous sample.
 */
export function watchStatus(world: World, groups: readonly History[], fromMs: number): () => void {
  const unjudged: (() => void)[] = [];
  const clients = world.regions.map((region) => ({ region, client: new Client(world, `${region.name}-viewer`) }));
  const look = async () => {
    const { region, client } = world.random.child(`viewer ${world.kernel.nowMs}`).pick(clients);
    const Query = client.query(region);
    const once = { address: client.random.pick(region.servers).address, tries: 1, timeoutMs: TIMEOUT_MS };
    const judge = <T>(
      check: string,
      falseClaims: (groups: readonly History[], response: T) => Iterable<string>,
      response: T,
    ) =>
      unjudged.push(() => {
        for (const claim of falseClaims(groups, response)) world.fail(check, `${region.name} ${claim}`);
      });
    const job = await client.call("jobs", "regions", { Query, JobID: JOB_ID }, once);
    if (job.kind === "ok" && job.value.Job !== undefined) judge("status", ofJob, job.value.Job);
    const regions = await client.call("operator", "regions", { Query, Name: "" }, once);
    // A drain does not move a job without failover, so a drained region may still run it.
    if (regions.kind === "ok" && !groups[0]?.scenario.lacksFailover) judge("status", ofRegions, regions.value.Regions);
    const found = await client.call(
      "services",
      "nearest",
      ServiceGetRequest.create({ Query, ServiceName: JOB_ID }),
      once,
    );
    if (found.kind === "ok") judge("traffic", ofLookup, found.value.Registrations);
  };
  const tick = () => {
    void look();
    world.kernel.after(EVERY_MS, "viewer", tick);
  };
  world.kernel.at(fromMs, "viewer", tick);
  return () => {
    for (const judge of unjudged.splice(0)) judge();
  };
}

function* ofJob(groups: readonly History[], { Status, Regions }: JobRegions): Iterable<string> {
  // `seemsHealthy` allows for failures that the servers cannot know of yet. If wall clocks differ, then for 5 s after a
  // node has connected, it also counts the node's passing tasks before their `min_healthy_time` is over (see
  // `TaskNode`).
  const mostIn = (history: History, name: string) =>
    Math.max(...history.of(name, TIMEOUT_MS).map(({ live }) => live.filter((it) => it.seemsHealthy).length));
  const mostOf = (name: string) => sum(groups, (history) => mostIn(history, name));
  for (const { Region, Healthy } of Regions)
    if (Healthy > mostOf(Region))
      yield `says that ${Region} has ${Healthy} healthy instances, and it has ${mostOf(Region)}`;
  for (const history of Status === "healthy" ? groups : []) {
    const healthy = sum(history.now, ({ name }) => mostIn(history, name));
    // Regions can disagree about the job's total, so the check uses the lowest. A rollback never takes `total` below
    // the lowest total that the operator has requested.
    const total = Math.min(...history.now.flatMap(({ name }) => history.of(name, TIMEOUT_MS).map((it) => it.total)));
    if (healthy < total) yield `calls the job healthy at ${healthy} of ${total}`;
  }
}

function* ofRegions(groups: readonly History[], regions: readonly RegionStatus[]): Iterable<string> {
  const isInUse = ({ placed, isDraining }: Facts) => !isDraining || placed.some(({ runs }) => runs);
  for (const { Name, Status } of regions)
    if (Status === "drained" && groups.some((history) => history.of(Name, TIMEOUT_MS).every(isInUse)))
      yield `calls ${Name} drained, which it is not`;
}

/** The `traffic` check: a lookup of the nearest instances of a service lists no dead or failing instance. */
function* ofLookup(groups: readonly History[], found: readonly ServiceRegistration[]): Iterable<string> {
  const samples = groups.flatMap((history) => history.now.map(({ name }) => ({ history, name })));
  const listable = samples.flatMap(({ history, name }) => {
    // After all its servers have restarted, a region lists every instance until its nodes' heartbeats are overdue.
    const hasJustStarted = history.of(name, SILENCE_MS + TIMEOUT_MS).some(({ reaches }) => reaches.length === 0);
    return history
      .of(name, TIMEOUT_MS)
      .flatMap((it) => it.instances.filter((one) => one.seemsPassing || hasJustStarted));
  });
  for (const { AllocID } of found)
    if (!listable.some(({ id }) => id === AllocID)) yield `sends traffic to ${AllocID}, which is dead or failing`;
}
