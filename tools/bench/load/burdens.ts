// biome-ignore-all lint/suspicious/noTemplateCurlyInString: job files have them
// Requests that once kept a server from answering anybody else, for seconds or for good.
import { call, watchUntil } from "../../../test/support/api.ts";
import { mockTaskJob } from "../../../test/support/jobs.ts";
import { apiAt, inParallel, registerJob } from "../live/requests.ts";

export interface Burden {
  readonly name: string;
  /** What has to be there; no part of what is measured. */
  prepare?(http: string): Promise<void>;
  /** Resolves when all that it caused is over. */
  request(http: string): Promise<void>;
}

const text = <T>(count: number, of: (i: number) => T, joint = "\n") =>
  Array.from({ length: count }, (_, i) => of(i)).join(joint);
const meta = (expression: string) => `job "j" {\n meta { v = ${expression} }\n}`;
const tenfold = (name: string) => `[${text(10, () => name, ", ")}]`;
const billion = `locals {\n l0 = ${tenfold('"x"')}\n${text(8, (i) => ` l${i + 1} = ${tenfold(`local.l${i}`)}`)}\n}\n`;

export const BURDENS: readonly Burden[] = [
  jobFile("a list of 10⁹ items, as JSON", 400, billion + meta("jsonencode(local.l8)")),
  jobFile("the same, compared", 400, billion + meta("local.l8 == reverse(local.l8)")),
  jobFile(
    "the same, as a task's config",
    400,
    `${billion}job "j" { group "g" { task "t" { config { v = local.l8 } } } }`,
  ),
  jobFile("20,000 lists, distinct", 200, meta("length(distinct([for i in range(20000) : [i]]))")),
  jobFile("90,000 items under one key", 200, meta('length({for i in range(90000) : "k" => i...}.k)')),
  jobFile(
    "90,000 searches of 90,000 items",
    400,
    `locals { n = range(90000) }\n${meta("length([for i in local.n : contains(local.n, -1)])")}`,
  ),
  jobFile(
    "a text of 2.5 GB",
    400,
    meta(`length(regex_replace("${"a".repeat(50_000)}", "a", "${"b".repeat(50_000)}"))`),
  ),
  jobFile("10,000 locals", 200, `locals {\n${text(10_000, (i) => ` l${i} = ${i}`)}\n}\n${meta("local.l9999")}`),
  jobFile(
    "a dynamic block of 10,000 groups",
    200,
    'job "j" {\n dynamic "group" {\n  for_each = range(10000)\n  labels = ["g${group.value}"]\n  content { count = 1 }\n }\n}',
  ),
  jobFile(
    "950 kB, 6,500 groups",
    200,
    `job "j" {\n${text(6_500, (i) => ` group "g${i}" {\n  count = 1\n  task "t" {\n   driver = "mock_driver"\n   config { run_for = "1h" }\n   env { A = "${"x".repeat(30)}" }\n  }\n }`)}\n}`,
  ),
  refused("4 MB of [ as a job's JSON", () => "[".repeat(4_000_000), 400),
  refused(
    "a body of 6 MB",
    () => JSON.stringify({ Job: { ...mockTaskJob("large"), Meta: { a: "x".repeat(6_000_000) } } }),
    413,
  ),
  planOf3000("the first plan with diff of a job of 3,000 groups"),
  {
    name: "a job of 1,000 groups: registered, and run on one node",
    request: (http) => runGroups(http, 1_000),
  },
  {
    name: "the same job: stopped and purged",
    prepare: (http) => runGroups(http, 1_000),
    async request(http) {
      await call("DELETE", `${http}/v1/job/wide?purge=true`);
      await watchUntil<{ ClientStatus: string }[]>(`${http}/v1/allocations`, (list) =>
        list.every(({ ClientStatus }) => ClientStatus === "complete"),
      );
    },
  },
  wokenBy("300 blocking queries on 3,000 jobs, woken", 300, 3_000),
  wokenBy("1,000 blocking queries on 10,000 jobs, woken", 1_000, 10_000),
  wokenBy("1,000 blocking queries on 2,000 jobs with an index from the future", 1_000, 2_000, 1_000_000),
  {
    name: "a job in a pool that a namespace allows by a*a*a*a*a*a*a*b",
    async prepare(http) {
      const pool = "a".repeat(60);
      await call("PUT", `${http}/v1/node/pool/${pool}`, { Name: pool });
      const rules = { Allowed: ["a*a*a*a*a*a*a*b"] };
      await call("PUT", `${http}/v1/namespace/stars`, { Name: "stars", NodePoolConfiguration: rules });
    },
    async request(http) {
      const job = mockTaskJob("starred", { job: { Namespace: "stars", NodePool: "a".repeat(60) } });
      await answered(await call("PUT", `${http}/v1/jobs?namespace=stars`, { Job: job }), 500);
    },
  },
];

function answered({ status, text }: { status: number; text: string }, expected: number): void {
  if (status !== expected) throw new Error(`answered ${status} and not ${expected}: ${text.slice(0, 300)}`);
}

function jobFile(name: string, status: number, JobHCL: string): Burden {
  return {
    name: `job file: ${name}`,
    request: async (http) =>
      answered(
        await call("POST", `${http}/v1/jobs/parse`, { JobHCL, Canonicalize: true }, { timeoutMs: 60_000 }),
        status,
      ),
  };
}

function refused(name: string, body: () => string, status: number): Burden {
  return { name, request: async (http) => answered(await call("PUT", `${http}/v1/jobs`, body()), status) };
}

function wide(count: number) {
  const [group] = mockTaskJob("wide", { cpu: 1 }).TaskGroups;
  const [task] = group?.Tasks ?? [];
  const Tasks = [{ ...task, Resources: { CPU: 1, MemoryMB: 10 } }];
  const TaskGroups = Array.from({ length: count }, (_, i) => ({ ...group, Name: `g${i}`, Tasks }));
  return { ...mockTaskJob("wide"), TaskGroups };
}

async function runGroups(http: string, count: number): Promise<void> {
  await registerJob(http, wide(count));
  interface Summary {
    readonly Summary: Record<string, { Running: number }>;
  }
  await watchUntil<Summary>(`${http}/v1/job/wide/summary`, ({ Summary }) =>
    Object.values(Summary).every(({ Running }) => Running === 1),
  );
}

function planOf3000(name: string): Burden {
  return {
    name,
    async request(http) {
      const job = wide(3_000);
      answered(await call("PUT", `${http}/v1/job/wide/plan`, { Job: job, Diff: true }), 200);
    },
  };
}

function wokenBy(name: string, queries: number, jobs: number, ahead = 0): Burden {
  let index = 0;
  return {
    name,
    async prepare(http) {
      await inParallel(jobs, 64, (n) => registerJob(http, mockTaskJob(`job-${n}`, { count: 0 })));
      ({ index } = await call("GET", `${http}/v1/jobs?per_page=1`));
    },
    async request(http) {
      const query = { index: index + ahead, wait: "5s" };
      const waiting = Array.from({ length: queries }, () =>
        apiAt(http).stream("GET /v1/jobs", { query }).then(discard),
      );
      await new Promise((resolve) => setTimeout(resolve, 1_000));
      await registerJob(http, mockTaskJob("one-more", { count: 0 }));
      await Promise.all(waiting);
    },
  };
}

/** A thousand long lists, kept as text, are more than this process's heap holds. */
async function discard(body: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const _ of body);
}
