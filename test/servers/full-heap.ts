// A real server whose state fills its small heap, and a request for each of its HTTP routes and gRPC methods.

import { request } from "node:http";
import { messageName } from "@steppe/api";
import type { Cluster, ClusterOptions, ClusterProcess } from "@steppe/cluster";
import type { LocalProcess } from "@steppe/cluster/internal";
import { operationsOf, ROUTES } from "@steppe/http/internal";
import { fromJson, messageOf, own, SteppeError, silentLogger } from "@steppe/model";
import { createChannels, REGION_DEFINITIONS } from "@steppe/rpc";
import { type GrpcMethod, grpcMethods } from "@steppe/rpc/internal";
import { createClock } from "@steppe/runtime";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { call, type Json } from "../support/api.ts";
import { largeJob, mockTaskJob } from "../support/jobs.ts";
import { simulateNodes } from "../support/simulate-nodes.ts";

export const CONFIG = {
  enable_debug: true,
  server: { min_heartbeat_ttl: "10m" },
  plugin: { mock_driver: { config: { enabled: true } } },
};
export const SMALL_HEAP: ClusterOptions = {
  servers: 1,
  workers: 0,
  clients: 1,
  env: ({ role }) => (role === "server" ? { NODE_OPTIONS: "--max-old-space-size=128" } : {}),
  config: () => CONFIG,
};
export const NO_MEMORY = /(nearly out of|too little) memory.*max-old-space-size/;

/** The job with the most allocations. */
export const MANY = mockTaskJob("many", {
  count: 40_000,
  cpu: 1,
  group: { Update: { MaxParallel: 0 } },
  job: { Datacenters: ["many"] },
});
/** Each of its allocations repeats its 500 kB in the list of a node's allocations. */
const LARGE = {
  ...largeJob("large", { Datacenters: ["large"] }),
  TaskGroups: largeJob("large").TaskGroups.map((it) => ({ ...it, Count: 120, Scaling: { Max: 120 } })),
};

interface Ask {
  readonly method: string;
  readonly path: string;
  readonly body?: unknown;
}

export class FullServer {
  readonly part: LocalProcess;
  #token = "";
  /** The IDs of existing objects, by the path segment that names their kind. */
  #ids: Record<string, string> = {};
  #filled = 0;
  /** An index that the log has, and that the event buffer lacks after a restart. */
  oldIndex = 0;

  constructor(part: ClusterProcess) {
    this.part = part as LocalProcess;
  }

  call(method: string, path: string, body?: unknown) {
    const headers = { "X-Nomad-Token": this.#token };
    return call(method, this.part.directHttp + path, body, { headers }).catch((error: unknown) => {
      throw this.#failure(`${method} ${path}`, error);
    });
  }

  async ok(method: string, path: string, body?: unknown): Promise<Json> {
    const answer = await this.call(method, path, body);
    expect(answer.status, `${method} ${path}: ${answer.text.slice(0, 300)}`).toBe(200);
    return answer.body;
  }

  /** Adds nodes, allocations, versions and one object of each other kind. The nodes end with the cluster. */
  async populate(cluster: Cluster): Promise<void> {
    // The cluster's own `acl` option would bring TLS, which simulated nodes lack.
    this.#token = (await this.call("PUT", "/v1/acl/bootstrap")).body.SecretID ?? "";
    await this.ok("PUT", "/v1/jobs", { Job: mockTaskJob("real", { type: "batch", config: { run_for: "1ms" } }) });
    await this.reaches("real", { Complete: 1 });
    const room = ["-cpu", "1000000", "-memory", "1000000", "-disk", "1000000"];
    await simulateNodes(cluster, cluster.region(this.part.region), 1, [...room, "-datacenters", "large"]);
    for (let n = 0; n < 5; n++) await this.ok("PUT", "/v1/jobs", { Job: { ...idle(LARGE), Meta: { n: `${n}` } } });
    await this.ok("PUT", "/v1/jobs", { Job: LARGE });
    await this.reaches("large", { Running: 120 });
    await simulateNodes(cluster, cluster.region(this.part.region), 4, [...room, "-datacenters", "many"]);
    const { EvalID } = await this.ok("PUT", "/v1/jobs", { Job: MANY });
    await this.reaches("many", { Running: 40_000 });
    const [real] = await this.ok("GET", "/v1/job/real/allocations");
    const [allocation] = await this.ok("GET", "/v1/job/large/allocations");
    const [policy] = await this.ok("GET", "/v1/scaling/policies");
    const deployment = await this.ok("GET", "/v1/job/large/deployment");
    await this.ok("PUT", "/v1/var/x", { Items: { a: "b" } });
    await this.ok("PUT", "/v1/namespace/x", { Name: "x" });
    await this.ok("PUT", "/v1/node/pool/x", { Name: "x" });
    await this.call("PUT", "/v1/acl/policy/x", BODY);
    const role = await this.call("PUT", "/v1/acl/role", { Name: "x", Policies: [{ Name: "x" }] });
    const token = await this.call("PUT", "/v1/acl/token", { Type: "management" });
    this.#ids = {
      "job/": "large",
      "client/": real.ID,
      "/checks": real.ID,
      node_id: real.NodeID,
      "allocation/": allocation.ID,
      "deployment/": deployment.ID,
      "evaluation/": EvalID,
      "trace/{": (await this.ok("GET", `/v1/evaluation/${EvalID}/trace`))[0].TraceID,
      "node/{": allocation.NodeID,
      "scaling/": policy.ID,
      "role/{": role.body.ID ?? "x",
      "token/{": token.body.AccessorID ?? "x",
      "pprof/": "heap",
    };
  }

  async reaches(id: string, counts: object): Promise<void> {
    await eventually(async () => {
      expect((await this.ok("GET", `/v1/job/${id}/summary`)).Summary.group).toMatchObject(counts);
    });
  }

  /** Adds small jobs, large jobs and variables until the guard refuses one. */
  async fill(): Promise<void> {
    const isFirst = this.#filled === 0;
    for (;;) {
      const id = `fill-${this.#filled++}`;
      const small = Array.from({ length: 10 }, (_, n) => idle(mockTaskJob(`${id}-${n}`)));
      const answers = await Promise.all([
        ...[idle(largeJob(id)), ...small].map((Job) => this.call("PUT", "/v1/jobs", { Job })),
        this.call("PUT", `/v1/var/${id}`, { Items: { a: "x".repeat(10_000) } }),
      ]);
      const refused = answers.filter(({ status }) => status !== 200);
      for (const { text } of refused) expect(text).toMatch(NO_MEMORY);
      if (refused.length > 0) return;
      if (isFirst) this.oldIndex = answers[0]?.index ?? 0;
    }
  }

  /** The large jobs that `fill` has tried to add. */
  get fillers(): string[] {
    return Array.from({ length: this.#filled }, (_, n) => `fill-${n}`);
  }

  async restart(): Promise<void> {
    await this.part.stop();
    await this.part.start();
    await eventually(() => this.ok("GET", "/v1/job/many"));
  }

  /** Sends each read, plain and indented, and then many times at once from clients that do not read. */
  async readEveryRoute(): Promise<void> {
    for (const ask of this.#asks().filter(({ isRead }) => isRead)) {
      const form = (query: string) => ({ ...ask, path: `${ask.path}&${query}` });
      expectHandled(ask, await this.send(ask));
      await this.send(form("pretty&namespace=*"));
      const slow = new AbortController();
      // Requests that differ share no result.
      const queries = [1, 2, 3].flatMap((n) => FORMS.map((it) => `per_page=${1e6 + n}&${it}`));
      await Promise.all(queries.map((it) => this.send(form(it), slow.signal)));
      slow.abort();
    }
  }

  /** Sends all other requests. Those that delete come last. */
  async writeEveryRoute(): Promise<void> {
    const writes = this.#asks().filter(({ isRead }) => !isRead);
    const deletes = ({ method, path }: Ask) => Number(method === "DELETE" || /\/(purge|gc)\?/.test(path));
    for (const ask of writes.sort((a, b) => deletes(a) - deletes(b))) expectHandled(ask, await this.send(ask));
  }

  async backup(): Promise<Buffer> {
    const response = await fetch(`${this.part.directHttp}/v1/operator/snapshot`, {
      headers: { "X-Nomad-Token": this.#token },
    });
    expect(response.status).toBe(200);
    return Buffer.from(await response.arrayBuffer());
  }

  /** A request for each operation of each route. */
  #asks(): (Ask & { readonly isRead: boolean })[] {
    return ROUTES.flatMap(operationsOf).map(({ method, path, route }) => {
      const id = Object.entries(this.#ids).find(([part]) => path.includes(part))?.[1] ?? "x";
      const name = path.endsWith("/tag") ? `${id}/versions/x` : id;
      const params = Object.keys(route.params ?? {}).flatMap((it) => {
        const value = it === "index" ? this.oldIndex : it === "node_id" ? this.#ids.node_id : own(PARAMS, it);
        return value === undefined ? [] : [`${it}=${value}`];
      });
      const body = {
        ...BODY,
        ID: id,
        JobID: id,
        NodeID: id,
        DeploymentID: id,
        ...own(BODIES, (route.body && messageName(route.body)) || path),
      };
      // Some routes act on any method, even on GET. Profiles and snapshots are made one at a time.
      const isRead = route.route.startsWith("GET ") && !/pprof|operator\/snapshot/.test(path);
      return {
        method,
        path: `${path.replace("{id}", name)}?${params.join("&")}`,
        isRead,
        ...(method !== "GET" && { body }),
      };
    });
  }

  /**
   * Resolves with the status and the start of the body. A response is read to its end unless it is endless. If `hold`
   * is given, the response is left unread, like that of a slow client, until that signal aborts.
   */
  send({ method, path, body }: Ask, hold?: AbortSignal): Promise<{ status: number; text: string }> {
    const payload = body === undefined || body instanceof Uint8Array ? body : Buffer.from(JSON.stringify(body));
    const headers = { "X-Nomad-Token": this.#token, "Content-Length": payload?.length ?? 0 };
    return new Promise((resolve, reject) => {
      const options = { method, headers, agent: false, signal: hold ?? AbortSignal.timeout(DEADLINE_MS) };
      const sent = request(this.part.directHttp + path, options, (response) => {
        const answer = { status: response.statusCode ?? 0, text: "" };
        if (answer.status === 200 && (hold !== undefined || ENDLESS.test(path))) {
          if (hold === undefined) sent.destroy();
          return resolve(answer);
        }
        response.on("data", (data: Buffer) => (answer.text ||= data.toString("utf8", 0, 500)));
        response.on("end", () => resolve(answer)).on("error", fail);
      });
      const fail = (error: Error) => reject(this.#failure(`${method} ${path}`, error));
      sent.on("error", fail).end(payload);
    });
  }

  /** Calls each read or each write of the region's gRPC services. Only the first message of a stream is read. */
  async callEveryMethod(kind: "read" | "write"): Promise<void> {
    const channels = createChannels({ clock: createClock(), logger: silentLogger });
    const channel = channels.to(this.part.ownAddress, undefined);
    const options = { AuthToken: this.#token, Region: this.part.region };
    const { "job/": JobID, "allocation/": AllocID, "node/{": NodeID } = this.#ids;
    const { "evaluation/": EvalID, "deployment/": DeploymentID } = this.#ids;
    const Job = fromJson("Job", LARGE);
    const fields = { Query: options, Write: options, Job, JobID, AllocID, NodeID, EvalID, DeploymentID, Diffs: true };
    const more = { Index: this.oldIndex, Method: "agent.metrics", Arguments: "{}", Text: "fill", Resources: true };
    try {
      for (const definition of Object.values(REGION_DEFINITIONS)) {
        for (const [name, { requestType }] of Object.entries(definition.methods)) {
          const message = requestType.create({ ...fields, ...more });
          if ("Write" in message !== (kind === "write")) continue;
          const method = Reflect.get(grpcMethods(definition), name) as GrpcMethod;
          const done = new AbortController();
          const answer = method.responseStream
            ? channel.stream(method, message, done.signal)[Symbol.asyncIterator]().next()
            : channel.unary(method, message, { signal: done.signal, timeoutMs: DEADLINE_MS });
          await answer.catch((error: unknown) => {
            if (!(error instanceof SteppeError)) throw this.#failure(method.path, error);
          });
          done.abort();
        }
      }
    } finally {
      channels.close();
    }
  }

  /** Names a request whose connection failed, and the server's last errors. */
  #failure(request: string, cause: unknown): Error {
    const lines = this.part.lines
      .filter(({ level, msg }) => level === "error" || msg.includes("FATAL"))
      .map(({ msg }) => msg)
      .slice(-3);
    return new Error([`${request}: ${messageOf(cause)}`, ...lines].join("\n"), { cause });
  }
}

/** A request that its route rejects as malformed has not reached the handler, and so shows nothing. */
function expectHandled({ method, path }: Ask, { status, text }: { status: number; text: string }): void {
  if (NO_MEMORY.test(text) || text === "ACL support disabled" || INCOMPLETE.test(path)) return;
  // A write's handler may well reject it: a service job cannot be dispatched.
  const wrong = method === "GET" ? [400, 403, 405, 500, 503] : [403, 405, 503];
  expect(wrong, `${method} ${path}: ${text}`).not.toContain(status);
  expect(text, `${method} ${path}`).not.toContain("internal error");
}

function idle<Job extends { TaskGroups: object[] }>(job: Job): Job {
  return { ...job, TaskGroups: job.TaskGroups.map((it) => ({ ...it, Count: 0 })) };
}

/** Routes that need a running task, a CSI plugin or a secret, and read no large part of the state. */
const INCOMPLETE = /^\/v1\/(client\/(fs|allocation)|volumes\/|acl\/token\/onetime|job\/large\/action\?)/;
const FORMS = ["stale", "pretty", "region=*", 'filter=ID!=""'];
const ENDLESS = /^\/v1\/(event\/stream|agent\/monitor|client\/fs\/(stream|logs))/;

/** The values that ask a route for the most. */
const PARAMS: Readonly<Record<string, string>> = {
  meta: "true",
  diffs: "true",
  resources: "true",
  related: "true",
  include_children: "true",
  version: "1",
  task: "task",
  seconds: "1",
  path: "alloc/logs/task.stdout.0",
  offset: "0",
};

/** Has the required fields of most request bodies. Routes ignore the others. */
const BODY = {
  Name: "x",
  Diff: true,
  JobVersion: 1,
  Target: { Group: "group" },
  Count: 120,
  Items: { a: "b" },
  Rules: 'namespace "x" { policy = "read" }',
  Prefix: "fill",
  Text: "fill",
  All: true,
  Eligibility: "eligible",
  Filter: 'Status == "complete"',
  JobHCL: 'job "x" {}',
};

/** By the body's message or the route's path: the fields that `BODY` lacks. */
const BODIES: Readonly<Record<string, object>> = {
  JobRegisterRequest: { Job: LARGE },
  JobValidateRequest: { Job: LARGE },
  JobPlanRequest: { Job: LARGE },
  AclToken: { Type: "management" },
  AclRole: { Policies: [{ Name: "x" }] },
};
