// Three servers of each region lead in turn, in terms that are much shorter than the timers of the loop over regions.
import { LeaderDuties, Leadership } from "@steppe/leader";
import { TestCluster } from "@steppe/leader/internal";
import { FENCING_DRIVERS, type RegionServices, regionalJob, SteppeError } from "@steppe/model";
import { mockJob, mockNode } from "@steppe/model/internal";
import {
  AllocationUpdate,
  type Job,
  JobRegisterResponse,
  MultiregionRegion,
  OwedCopies,
  RegisterJob,
} from "@steppe/proto";
import { schedule } from "@steppe/scheduler";
import { jobKey } from "@steppe/state";
import { describe, expect, onTestFinished, test } from "vitest";
import { runFederation } from "./loop.ts";
import { runOutbox } from "./outbox/delivery.ts";
import { ALL_HEARD, contextOf } from "./testing/context.ts";
import { regionReportOf } from "./view/report.ts";

const NAMES = ["us", "eu", "asia"];
const TERM_S = 4;
const KEY = jobKey("default", "web");
const FAILOVER = { steppe_failover_after: "20s", steppe_failback_after: "30s" };
const SINGLETON = { steppe_singleton: "true", steppe_failover_after: "20s" };

function job(Meta: Job["Meta"], MaxParallel = 0): Job {
  const given = mockJob({ ID: "web", Meta });
  for (const group of given.TaskGroups) {
    group.Count = 1;
    Object.assign(group.Update ?? {}, { ProgressDeadline: 0, MinHealthyTime: 0 });
  }
  const Regions = NAMES.map((Name) => MultiregionRegion.create({ Name }));
  return { ...given, Multiregion: { Strategy: { MaxParallel, OnFailure: "" }, Regions } };
}

/** `idle`: regions whose leaders report and vote, but decide nothing. */
async function world({ withoutNodes = "", idle = "" } = {}) {
  const clusters = new Map(NAMES.map((name) => [name, new TestCluster()]));
  const of = (name: string) => clusters.get(name) as TestCluster;
  /** Regions, and links such as "eu us". */
  const cut = new Set<string>();
  const isOpen = (from: string, to: string) => ![from, to, [from, to].sort().join(" ")].some((it) => cut.has(it));
  const contextIn = (region: string, member = of(region).client, signal?: AbortSignal) => {
    const links = { region, route: (to: string) => route(region, to), knownRegions: () => NAMES };
    return contextOf(member, { ...links, liveRegions: () => NAMES.filter((to) => isOpen(region, to)) }, signal);
  };
  const voters = new Map(NAMES.map((name) => [name, contextIn(name).singletons]));
  const store = (region: string, Owed: OwedCopies, First = false) => {
    const Register = { ...RegisterJob.create(), Job: regionalJob(Owed.Job as Job, region) };
    const value = { Register, Rollout: Owed.Rollout, First, Owed: { ...Owed, Regions: [] } };
    return of(region).write({ $case: "RegisterCopy", value });
  };
  function route(from: string, to: string): RegionServices {
    const [{ view, clock }, singletons] = [of(to).client, voters.get(to) ?? expect.unreachable()];
    const reach = () => {
      if (!isOpen(from, to)) throw new SteppeError("no-path-to-region", "No path to region");
    };
    const federation: Pick<RegionServices["federation"], "report" | "vote"> = {
      async report(request, call) {
        reach();
        if (request.RelayTo)
          return await route(to, request.RelayTo).federation.report({ ...request, RelayTo: "" }, call);
        return regionReportOf(to, view, { now: clock.wallNs(), nodes: ALL_HEARD }, request, singletons);
      },
      vote: (request, call) => singletons.voter.cast(request, call),
    };
    const takeCopy = async ({ Owed }: { Owed: OwedCopies }) => {
      reach();
      await store(to, Owed);
      return JobRegisterResponse.create();
    };
    return { federation, jobs: { takeCopy } } as unknown as RegionServices;
  }
  const start = (region: string, holder: string) => {
    const member = of(region).region.member(holder);
    const running = new AbortController();
    const context = contextIn(region, member, running.signal);
    const duties = new LeaderDuties(member, { heartbeat: { ttlMinMs: 1e9, failoverMs: 1e9 } });
    const leadership = new Leadership(
      { holder, address: holder, httpAddress: holder },
      member,
      async (term, signal) => {
        const loops = region === idle ? [] : [runFederation(term, context, signal), runOutbox(term, context, signal)];
        await Promise.all([duties.run(term, signal), ...loops]);
      },
    );
    leadership.start();
    const stop = async () => {
      running.abort();
      await leadership.stop();
    };
    onTestFinished(() => running.abort());
    return { member, stop };
  };
  const addNode = (region: string) => {
    const Node = mockNode();
    Node.Attributes[FENCING_DRIVERS] = "exec";
    return of(region).write({ $case: "RegisterNode", value: { Node } });
  };
  const servers = new Map<string, ReturnType<typeof start>[]>();
  for (const [name, cluster] of clusters) {
    if (name !== withoutNodes) await addNode(name);
    cluster.worker("w", {
      schedule: (evaluation, _, { view, clock, random }) => schedule(view, evaluation, { now: clock.wallNs(), random }),
    });
    servers.set(
      name,
      ["0", "1", "2"].map((holder) => start(name, holder)),
    );
  }

  /** Nodes report their allocations as healthy, unless the job is a singleton: those never start. */
  const wait = async (seconds: number) => {
    for (let tick = 0; tick < seconds * 4; tick++) {
      for (const cluster of clusters.values()) {
        const entry = cluster.client.view.jobs.byKey.get(KEY);
        const open = entry?.job.Meta.steppe_singleton ? [] : [...(entry?.allocations ?? [])];
        const Updates = open
          .filter((it) => it.ClientStatus === "pending")
          .map(({ ID, DeploymentID }) =>
            AllocationUpdate.create({
              ID,
              DeploymentID,
              ClientStatus: "running",
              TaskStates: { web: { State: "running" } },
              DeploymentStatus: { Healthy: true },
            }),
          );
        if (Updates.length > 0) await cluster.write({ $case: "UpdateAllocations", value: { Updates } });
        await cluster.region.clock.advance(250);
      }
    }
  };
  await wait(2);
  const lease = (region: string) => of(region).client.view.lease ?? expect.unreachable();
  const release = (region: string, Successor: string) =>
    of(region).write({ $case: "ReleaseLease", value: { Term: lease(region).Term, Successor } });
  const changes = {
    "another server": (region: string) => release(region, `${(Number(lease(region).Holder) + 1) % 3}`),
    "the same server": (region: string) => release(region, lease(region).Holder),
    async "a restarted server"(region: string) {
      const [all = [], next] = [servers.get(region), (Number(lease(region).Holder) + 1) % 3];
      await all[next]?.stop();
      all[next] = start(region, `${next}`);
      await release(region, `${next}`);
    },
  };
  return {
    cut,
    wait,
    addNode,
    view: (region: string) => of(region).client.view,
    covers: () =>
      of("us")
        .client.view.failovers.get(KEY)
        ?.Covers.map(({ Region }) => Region) ?? [],
    /** Stores the job in `regions`, as if it was submitted to the first and delivered to the others. */
    async register(given: Job, regions = NAMES) {
      const Rollout = of("us").client.clock.wallNs();
      const Owed = OwedCopies.create({
        Namespace: "default",
        JobID: "web",
        Rollout,
        Job: { ...given, Region: regions[0] ?? "" },
      });
      for (const region of regions) await store(region, Owed, region === regions[0]);
    },
    /** Elects a leader in `region`, and lets it lead for `TERM_S`, `count` times. */
    async terms(region: string, count: number, next: keyof typeof changes) {
      const before = lease(region).Term;
      for (let n = 0; n < count; n++) {
        await changes[next](region);
        await wait(TERM_S);
      }
      expect(lease(region).Term).toBe(before + count);
    },
    async outage(region: string, seconds: number) {
      for (const { member } of servers.get(region) ?? []) member.cut = true;
      await wait(seconds);
      for (const { member } of servers.get(region) ?? []) {
        member.cut = false;
        member.catchUp();
      }
    },
  };
}

describe.each(["another server", "the same server", "a restarted server"] as const)("if %s leads next", (next) => {
  test("a region without nodes fails over, and later back, neither early nor never", async () => {
    const { register, terms, covers, addNode } = await world({ withoutNodes: "eu" });
    await register(job(FAILOVER));
    await terms("us", 5, next);
    expect(covers()).toEqual([]);
    await terms("us", 3, next);
    expect(covers()).toEqual(["eu"]);
    await addNode("eu");
    await terms("us", 7, next);
    expect(covers()).toEqual(["eu"]);
    await terms("us", 5, next);
    expect(covers()).toEqual([]);
  });

  test("a rollout stops waiting for a silent region", async () => {
    const { register, terms, cut, view } = await world();
    const status = () => view("eu").deployments.latest("default", "web")?.deployment.Status;
    cut.add("us");
    await register(job({}, 1), ["eu", "asia"]);
    await terms("eu", 3, next);
    expect(status()).toBe("pending");
    await terms("eu", 3, next);
    expect(status()).not.toBe("pending");
  });

  test("a registration that a region lacks is delivered again", async () => {
    const { register, terms, view } = await world({ idle: "asia" });
    await register(job({}), ["us", "asia"]);
    await terms("us", 1, next);
    expect(view("eu").jobs.byKey.has(KEY)).toBe(false);
    await terms("us", 3, next);
    expect(view("eu").jobs.byKey.has(KEY)).toBe(true);
  });

  test("the second region in line takes a singleton's free lease, and hands it over when it is stuck", async () => {
    const { register, terms, view } = await world({ idle: "us" });
    const lease = () => view("eu").singletons.get(KEY);
    await register(job(SINGLETON));
    await terms("eu", 5, next);
    expect(lease()).toBeUndefined();
    await terms("eu", 4, next);
    expect(lease()?.Status).toBe("held");
    await terms("eu", 4, next);
    expect(lease()?.Reason).toBe('region "eu" cannot place the job');
  });
});

test("timers also survive while a region's reports are relayed", async () => {
  const { register, terms, covers, cut } = await world({ withoutNodes: "eu" });
  cut.add("eu us");
  await register(job(FAILOVER));
  await terms("us", 10, "another server");
  expect(covers()).toEqual(["eu"]);
});

test.each(["us", "eu"])(
  "a short time without a leader in %s stops a timer, and a long one resets it",
  async (region) => {
    const { register, wait, outage, covers } = await world({ withoutNodes: "eu" });
    await register(job(FAILOVER));
    await wait(12);
    await outage(region, 30);
    await wait(12);
    await outage(region, 10);
    await wait(2);
    expect(covers()).toEqual([]);
    await wait(13);
    expect(covers()).toEqual(["eu"]);
  },
);

test("a loss of contact resets a timer for the next leader too", async () => {
  const { register, wait, terms, covers, cut } = await world({ withoutNodes: "eu" });
  await register(job(FAILOVER));
  await wait(15);
  cut.add("eu");
  await wait(2);
  cut.clear();
  await terms("us", 4, "another server");
  expect(covers()).toEqual([]);
});
