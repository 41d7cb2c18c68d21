// Never run: it is compiled against the sources by the linter, and against the published types by build.gate.test.ts.
import {
  type AgentConfig,
  type AgentOptions,
  Cluster,
  ContainerCluster,
  type FileDamage,
  type HttpResponse,
  type Region,
  request,
  SteppeContainer,
} from "steppe/testing";

export function mistakesInConfig(): void {
  // @ts-expect-error: a misspelled block
  Cluster.start({ config: () => ({ sevrer: { heartbeat_grace: "3s" } }) });
  // @ts-expect-error: in one branch
  Cluster.start({ config: ({ role }) => (role === "server" ? { sevrer: { heartbeat_grace: "3s" } } : {}) });
  // @ts-expect-error: a misspelled option
  ContainerCluster.start({ config: () => ({ server: { hartbeat_grace: "3s" } }) });
  // @ts-expect-error: in a block with a label
  Cluster.start({ config: () => ({ client: { host_volume: { data: { paht: "/data" } } } }) });
  // @ts-expect-error: beside a correct one
  Cluster.start({ config: (): AgentOptions => ({ server: { enabled: true, hartbeat_grace: "3s" } }) });
  // @ts-expect-error: no number
  new SteppeContainer().withOptions({ config: () => ({ server: { num_schedulers: "two" } }) });
  // @ts-expect-error: no boolean
  Cluster.start({ config: () => ({ acl: { enabled: "yes" } }) });
  // @ts-expect-error: no duration
  Cluster.start({ config: () => ({ server: { heartbeat_grace: true } }) });
  // @ts-expect-error: no block
  Cluster.start({ config: () => ({ server: true }) });
}

export async function configOfReleasedPrograms(record: Record<string, unknown>, object: object): Promise<void> {
  const untyped: AgentConfig = { anything: 1, server: { num_schedulers: "two" } };
  const widened = { log_level: "debug", server: { heartbeat_grace: "3s", enabled_schedulers: ["batch"] } };
  Cluster.start({ config: () => record });
  Cluster.start({ config: () => object });
  Cluster.start({ config: () => untyped });
  Cluster.start({ config: () => widened });
  Cluster.start({ config: () => ({ ...record, server: untyped, client: object }) });
  Cluster.start({ config: ({ role }) => (role === "server" ? widened : {}) });
  // The agent converts these.
  Cluster.start({ config: () => ({ ports: { http: "8080" }, server: { lease_ttl: 1e9, join: "far:4647" } }) });
  Cluster.start({ config: () => ({ client: [{ meta: { rack: 1 }, host_volume: [{ data: [{ path: "/data" }] }] }] }) });
  // It ignores these.
  Cluster.start({ config: () => ({ telemetry: { prometheus_metrics: true }, server: { event_buffer_size: 1 } }) });
  const cluster = await Cluster.start({
    config: () => ({ server: { join: cluster.processes.map(({ rpc }) => rpc) } }),
  });
}

export async function faults(cluster: Cluster): Promise<void> {
  const leader = await cluster.region("eu").leader();
  await cluster.undo(await cluster.kill(leader));
  await cluster.undo((await cluster.crash("eu")).id);
  await cluster.undo(await cluster.slow(leader, leader, { latencyMs: 1 }));
  await cluster.undo(await cluster.powerLoss(leader));
  await cluster.restart(cluster.process(leader).id);
  // @ts-expect-error: not awaited
  await cluster.kill(cluster.region("eu").leader());
  // @ts-expect-error: not awaited
  await cluster.undo(cluster.crash("eu"));
  // @ts-expect-error: no fault
  await cluster.undo(await cluster.restart("eu"));
  // @ts-expect-error: no fault
  await cluster.undo(await cluster.corrupt("eu"));
}

export async function faultsOfReleasedPrograms(cluster: Cluster): Promise<void> {
  const crash: Promise<void> = cluster.crash("eu");
  const steps: ((name: string) => Promise<void>)[] = [cluster.kill, cluster.partition, async (it) => cluster.cut(it)];
  await Promise.all([crash, ...steps.map((step) => step("eu"))]);
  (await cluster.powerLoss("eu")) satisfies readonly FileDamage[];
  await cluster.undo((await cluster.apply("crash eu")).id);
  return await cluster.freeze("eu");
}

export function mistakesInJobs(cluster: Cluster): void {
  // @ts-expect-error: no string
  cluster.run({ ID: 3, TaskGroups: [] });
  // @ts-expect-error: a misspelled field
  cluster.run({ ID: "web", TaskGroops: [] });
  // @ts-expect-error: in a task
  cluster.run({ Job: { ID: "web", TaskGroups: [{ Name: "web", Tasks: [{ Name: "web", Drivr: "raw_exec" }] }] } });
}

export async function jobsOfReleasedPrograms(cluster: Cluster, record: Record<string, unknown>, object: object) {
  const widened = { ID: "web", Type: "batch", TaskGroups: [{ Name: "web", RestartPolicy: { Mode: "fail" } }] };
  cluster.run(record);
  cluster.run(object);
  cluster.run(widened);
  cluster.run({ Job: widened });
  cluster.run({ ...record, ID: "web", TaskGroups: [object, record] });
  cluster.run(await cluster.api.jobs.get("web"));
}

export async function responses(region: Region, id: string): Promise<void> {
  (await region.request("POST", "/v1/jobs?region=eu", {})).body.EvalID satisfies string;
  (await region.request("GET", `/v1/job/${id}`)).body.Version satisfies number;
  (await region.request("GET", "/v1/allocations")).body[0]?.CreateTime satisfies number | undefined;
  (await region.requestDirect("GET", `/v1/job/${id}/allocations?all=${id}`)).body[0]?.NodeID satisfies unknown;
  (await request("GET", `${region.http}/v1/var/a/b`)).body.Path satisfies string;
  (await request("GET", "http://localhost:4646/v1/acl/token/self")).body.SecretID satisfies string;
  // @ts-expect-error: a misspelled field
  (await region.request("GET", "/v1/job/web")).body.Versoin;
  // @ts-expect-error: no route, so the body is unknown
  (await request("GET", id)).body.Version;
}

export async function responsesOfReleasedPrograms(region: Region): Promise<unknown[]> {
  const annotated: HttpResponse<{ Mine: 1 }> = await region.request("GET", "/v1/job/web");
  return [
    annotated,
    (await region.request<{ Mine: 1 }>("GET", "/v1/job/web")).body.Mine,
    (await region.request("GET", "/v1/job/absent")).body as string,
    (await region.request("GET", "/v1/job/web")).body as { Status: string; SubmitTime: number },
    (await region.request("GET", "/v1/jobs")).body as { ID: string }[],
    (await region.request("GET", "/v1/job/web")).body as Record<string, unknown>,
  ];
}
