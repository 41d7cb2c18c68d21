// What Nomad has no equal of: the client, gRPC, the web UI, and requests across regions. Plain HTTP is the baseline.
import { randomUUID } from "node:crypto";
import { credentials, Client as GrpcClient } from "@grpc/grpc-js";
import { Client } from "@steppe/api-client";
import { JobsDefinition } from "@steppe/proto";
import { mockTaskJob } from "../../../test/support/jobs.ts";
import { type Stage, startStage } from "../../../test/ui/browser.ts";
import { type Cell, figure, type Scenario } from "../scenario.ts";
import { jobName } from "./inputs.ts";
import { custom, type Operation, timeInTurns } from "./operation.ts";
import { REGION_ROUTES, type Regions } from "./region-routes.ts";
import { Api } from "./site.ts";
import { register, registerIdleJobs } from "./state.ts";

const JOB_COUNTS = (process.env.BENCH_JOBS ?? "10,10000").split(",").map(Number);

interface Callers extends Regions {
  readonly stage: Stage;
  readonly client: Client;
  readonly grpc: GrpcClient;
}

interface GrpcMethod {
  readonly name: string;
  readonly requestType: { create(): object; encode(message: never): { finish(): Uint8Array } };
  readonly responseType: { decode(bytes: Uint8Array): unknown };
}

export const interfaces: Scenario = {
  name: "interfaces",
  summary: "the client, gRPC, the web UI's first rows and requests across regions, beside plain HTTP (needs Chromium)",
  async run() {
    const rows: Cell[][] = [];
    for (const jobs of JOB_COUNTS) rows.push(...(await measure(jobs)));
    const columns = [
      "operation",
      "jobs in each region",
      "median ms",
      "baseline: plain HTTP to us, decoded",
      "ms",
      "ratio",
    ];
    return [{ title: "Three local regions", columns, rows }];
  },
};

async function measure(jobs: number): Promise<Cell[][]> {
  await using stage = await startStage({ servers: 1 });
  const apis = stage.cluster.regions.map(({ servers: [server] }) => new Api(server?.directHttp ?? ""));
  await Promise.all(apis.map((api) => registerIdleJobs(api, jobs, 0)));
  const site = apis[0] as Api;
  const grpc = new GrpcClient(stage.cluster.region("us").servers[0]?.rpc ?? "", credentials.createInsecure(), {
    "grpc.max_receive_message_length": -1,
  });
  using _ = { [Symbol.dispose]: () => grpc.close() };
  const client = new Client({ address: site.address, env: {} });
  const callers: Callers = { site, stage, cluster: stage.cluster, client, grpc };
  const rows: Cell[][] = [];
  const ofRegions = REGION_ROUTES.map((it) => [it, it.title.startsWith("GET") ? READ : WRITE] as const);
  for (const [operation, baseline] of [...COMPARED, ...ofRegions]) {
    console.error(`  ${operation.title}`);
    const timings = await timeInTurns([baseline, operation].map((it) => [it, callers]));
    const [baselineMs = Number.NaN, ms = Number.NaN] = timings.map(({ medianMs }) => medianMs);
    rows.push([operation.title, figure(jobs), figure(ms), baseline.title, figure(baselineMs), figure(ms / baselineMs)]);
  }
  return rows;
}

/** The size of the answer is of no interest here. */
function calling(title: string, call: (callers: Callers, n: number) => Promise<unknown>): Operation<Callers> {
  return custom(title, (callers, n) => () => call(callers, n).then(() => 0));
}

function callGrpc(
  { grpc }: Callers,
  { name, requestType, responseType }: GrpcMethod,
  fields: object,
): Promise<unknown> {
  const encode = (message: object) => Buffer.from(requestType.encode(message as never).finish());
  const [path, request] = [`/${JobsDefinition.fullName}/${name}`, { ...requestType.create(), ...fields }];
  return new Promise((resolve, reject) => {
    const end = (error: Error | null, response: unknown) => (error ? reject(error) : resolve(response));
    grpc.makeUnaryRequest(path, encode, (bytes) => responseType.decode(bytes), request, end);
  });
}

const existing = (n: number): string => jobName(n % 10);
const idle = (id: string) => mockTaskJob(id, { count: 0 });
const { methods } = JobsDefinition;

const READ = calling("a job", ({ site }, n) => site.get(`/v1/job/${existing(n)}`));
const LIST = calling("all jobs", ({ site }, n) => site.get(`/v1/jobs?per_page=${1e6 + n}`));
const WRITE = calling("a registration", ({ site }) => register(site, idle(randomUUID())));

const COMPARED: readonly (readonly [Operation<Callers>, baseline: Operation<Callers>])[] = [
  [calling("client: jobs.get", ({ client }, n) => client.jobs.get(existing(n))), READ],
  [calling("client: jobs.list", ({ client }, n) => client.jobs.list({ query: { per_page: 1e6 + n } })), LIST],
  [
    calling("client: jobs.register", ({ client }, n) => client.jobs.register({ Job: idle(`client-${n}`) as never })),
    WRITE,
  ],
  [calling("gRPC: Jobs.Get", (callers, n) => callGrpc(callers, methods.get, { JobID: existing(n) })), READ],
  [calling("gRPC: Jobs.List", (callers) => callGrpc(callers, methods.list, {})), LIST],
  [
    custom<Callers>("gRPC: Jobs.Register", async (callers, n) => {
      const { Job } = (await callGrpc(callers, methods.get, { JobID: existing(n) })) as { Job: object };
      return () => callGrpc(callers, methods.register, { Job: { ...Job, ID: `grpc-${n}` } }).then(() => 0);
    }),
    WRITE,
  ],
  [
    custom<Callers>("web UI: from a click to the first rows of all regions' jobs", async ({ stage }) => {
      const tab = await stage.open("us");
      await tab.getByText("reachable", { exact: true }).first().waitFor();
      return async () => {
        await tab.getByRole("link", { name: "Jobs", exact: true }).click();
        await tab
          .getByRole("cell", { name: /^\w+-\w+-\d+/ })
          .first()
          .waitFor();
        void tab.close();
        return 0;
      };
    }),
    LIST,
  ],
];
