// Calls on jobs of several regions, and on a region that is down.
import { ApiError } from "@steppe/api-client";
import { eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { jobOf, running } from "./jobs.ts";
import { first, rowOf, type World } from "./world.ts";

const Update = { MaxParallel: 1, MinHealthyTime: 1e8 };

export async function multiregionJobs({ client }: World): Promise<void> {
  const { jobs, deployments, regions } = client;
  const Regions = [
    { Name: "us", Count: 1, Meta: { a: "b" } },
    { Name: "eu", Count: 1 },
  ];
  const Meta = { steppe_failover_after: "3s" };
  const Job = jobOf("everywhere", { Meta, Multiregion: { Strategy: { MaxParallel: 1 }, Regions } }, { Update });
  await jobs.plan("everywhere", { Job, Diff: true });
  expect(await client.deploy(Job)).toMatchObject({ outcome: "successful" });
  await regions.drain("eu");
  await running({ client }, "everywhere");
  await rowOf(
    () => jobs.allocations("everywhere"),
    (it) => it.Name.endsWith("[1]"),
  );
  await jobs.regions("everywhere");
  await jobs.get("everywhere");
  await regions.status("eu");
  await regions.undrain("eu");

  // `ap` has no node, so the deployment of `us` waits for it.
  const Multiregion = { Regions: [{ Name: "us" }, { Name: "ap" }] };
  await jobs.register({ Job: jobOf("stuck", { Multiregion }, { Update }) });
  const { ID } = await rowOf(deployments.list, (it) => it.JobID === "stuck" && it.Status === "blocked");
  await jobs.regions("stuck");
  await deployments.unblock(ID, { DeploymentID: ID });
}

export async function singletons({ client }: World): Promise<void> {
  const Multiregion = { Regions: [{ Name: "us" }, { Name: "eu" }, { Name: "ap" }] };
  const Job = jobOf("only", { Meta: { steppe_singleton: "true" }, Multiregion }, { Update });
  await eventually(() => client.jobs.register({ Job }));
  await running({ client }, "only");
  await client.jobs.regions("only");
  await eventually(() => client.jobs.handover("only", { To: "eu" }));
  await running({ client: client.with({ region: "eu" }) }, "only");
  await client.jobs.regions("only");
  await client.regions.status("eu");
}

export async function lostRegion({ client, cluster }: World): Promise<void> {
  const { jobs, regions, queuedWrites, agent } = client;
  const { Members } = await agent.members();
  await cluster.kill("ap");
  await rowOf(regions.known, (it) => !it.Reachable);
  const queued = await jobs.register({ Job: jobOf("later") }, { region: "ap", queue: "10m" }).catch((it) => it);
  expect(queued).toBeInstanceOf(ApiError);
  expect(queued).toMatchObject({ code: "queued", status: 202 });
  expect(await queuedWrites.list()).toHaveLength(1);
  await queuedWrites.get(queued.body.QueuedWriteID);
  await jobs.deregister("stuck", { query: { global: true } });
  await jobs.regions("stuck");
  await jobs.list({ region: "*" });
  await jobs.list({ region: "*", stale: true });
  await regions.fail("ap");
  first(await regions.statuses());
  await client.status.summary();
  await queuedWrites.delete(queued.body.QueuedWriteID);
  await regions.list();
  await agent.forceLeave({ query: { node: first(Members.filter((it) => it.Name.endsWith(".ap"))).Name } });
  await regions.remove("ap");
}
