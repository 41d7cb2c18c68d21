// Never run: it is compiled against the sources by the linter, and against the packed package by package.gate.test.ts.
import { ApiError, Client, type Int64, type Job, type JobInput } from "steppe/client";

export async function mistakes(client: Client): Promise<void> {
  // @ts-expect-error: an ID is a string
  await client.deploy({ ID: 3 });
  // @ts-expect-error: a misspelled field
  await client.deploy({ ID: "web", TaskGroops: [] });
  // @ts-expect-error: a misspelled field of a task
  await client.deploy({ ID: "web", TaskGroups: [{ Tasks: [{ Drivr: "docker" }] }] });
  // @ts-expect-error: no such type of job
  await client.deploy({ ID: "web", Type: "servise" });
  // @ts-expect-error: a duration is a number
  await client.deploy({ ID: "web", Update: { MinHealthyTime: "10s" } });
  // @ts-expect-error: the job belongs in `Job`
  await client.jobs.register({ ID: "web" });
  // @ts-expect-error: the ID is missing
  await client.jobs.get();
  // @ts-expect-error: a misspelled parameter
  await client.jobs.deregister("web", { query: { prune: true } });
  // @ts-expect-error: a misspelled field of the response
  (await client.jobs.register({ Job: { ID: "web" } })).EvalId;
  // @ts-expect-error: no such status
  if ((await client.allocations.get("a")).ClientStatus === "runing") return;
  // @ts-expect-error: a time is a bigint
  (await client.jobs.get("web")).SubmitTime / 1e6;
  // @ts-expect-error: a write cannot be watched
  client.jobs.register.watch({ Job: {} });
  // @ts-expect-error: no such route
  await client.call("GET /v1/jobz");
  // @ts-expect-error: no such topic
  client.events({ topics: ["Jobs"] });
  // @ts-expect-error: the payload of another topic
  for await (const event of client.events()) if (event.Topic === "Node") event.Payload.Job;
  // @ts-expect-error: no such code
  if (new ApiError(404, "").code === "not_found") return;
  // @ts-expect-error: a misspelled option
  new Client({ adress: "http://127.0.0.1:4646" });
}

export async function readAndWriteBack(client: Client): Promise<string> {
  const job: Job = await client.jobs.get("web");
  for (const group of job.TaskGroups ?? []) group.Count = 3;
  const input: JobInput = job;
  return (await client.jobs.register({ Job: input })).EvalID;
}

export async function ageInNanoseconds(client: Client): Promise<bigint> {
  const { CreateTime, ModifyTime } = await client.allocations.get("a");
  const either: Int64 = CreateTime;
  await client.jobs.register({ Job: { ID: "web", SubmitTime: Number(either) } });
  return ModifyTime - BigInt(either);
}

export async function metrics(client: Client, format: string): Promise<string[]> {
  // @ts-expect-error: the format decides between text and JSON
  (await client.agent.metrics({ query: { format } })).Gauges;
  return [
    await client.agent.metrics({ query: { format: "prometheus" } }),
    (await client.agent.metrics.reply({ region: "*", query: { format: "prometheus" } })).body,
    await client.call("GET /v1/metrics", { query: { format: "prometheus" } }),
    (await client.agent.metrics()).Timestamp,
    (await client.agent.metrics({ region: "*", query: { stale: true } })).Timestamp,
  ];
}
