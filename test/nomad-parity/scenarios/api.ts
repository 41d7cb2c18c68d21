// Statuses and JSON of the HTTP API.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { operationsOf, ROUTES } from "@steppe/http/internal";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import type { Json } from "../../support/api.ts";
import { jobFile, ON_FIRST_NODE, QUICK_UPDATE } from "../job-file.ts";
import type { Scenarios } from "../scenario.ts";

const IDLE = jobFile({ group: "count = 0" });

const UNKNOWN_ID = "00000000-0000-4000-8000-000000000000";
const NEVER_ENDS = /stream|monitor|pprof|\{id\}\/snapshot/;
/** Routes that change the region, which other scenarios share. */
const CHANGES_THE_REGION =
  /system\/|client\/gc|keyring\/r|configuration|schedulers|reload|snapshot|transfer|identity\/renew|node\/pool\/|namespace\//;

const routesOf = (method: string): string[] =>
  ROUTES.flatMap(operationsOf).flatMap((it) => (it.method === method ? it.path : []));

const isUnset = (value: unknown) => !value || (typeof value === "object" && Object.keys(value).length === 0);

export const scenarios: Scenarios = {
  async objects(s) {
    const stdin = jobFile({ job: QUICK_UPDATE, group: ON_FIRST_NODE });
    s.observe("plan", (await s.attempt("job plan -", { stdin })).code);
    await s.command("job run -", { stdin });
    s.observe("unchanged plan", (await s.attempt("job plan -", { stdin })).code);
    s.observe("job", await s.until("/v1/job/app", ({ Stable }) => Stable));
    s.observe("jobs", await s.api("GET", "/v1/jobs"));
    for (const part of ["summary", "scale"]) s.observe(part, await s.api("GET", `/v1/job/app/${part}`));
    // Nomad loses this time with some of its updates.
    s.observe("deployment", { ...(await s.api("GET", "/v1/job/app/deployment")), ModifyTime: undefined });
    const [allocation] = await s.allocations({ running: 1 });
    s.observe("allocation", allocation);
    s.observe("evaluation", await s.api("GET", `/v1/evaluation/${allocation.EvalID}`));
    s.observe("variable", await s.api("PUT", "/v1/var/a", { Items: { b: "c" } }));
    s.observe("stop", await s.api("DELETE", "/v1/job/app"));
    s.observe("source after stop", (await s.request("GET", "/v1/job/app/submission?version=1")).status);
  },

  async "source-after-canary"(s) {
    const job = QUICK_UPDATE.replace("{", "{\ncanary = 1\nauto_promote = true");
    for (const [version, script] of ["exec sleep 600", "exec sleep 601"].entries()) {
      await s.command("job run -detach -", { stdin: jobFile({ job, script }), ownCommand: true });
      await s.until("/v1/job/app/deployment", (it) => it?.JobVersion === version && it.Status === "successful");
    }
    await s.api("PUT", "/v1/job/app/scale", { Count: 0, Target: { Group: "g" } });
    s.observe("source", (await s.api("GET", "/v1/job/app/submission?version=2")).Source);
  },

  async details(s) {
    const file = jobFile({ group: "scaling { max = 2 }" }).replace("memory = 64", "memory = 1000000");
    const { EvalID, Index } = await s.register(file);
    const { FailedTGAllocs } = await s.until(`/v1/evaluation/${EvalID}`, ({ Status }) => Status === "complete");
    s.observe("exhausted", FailedTGAllocs.g.ResourcesExhausted.main.MemoryMB);
    const { ID, Type, CreateIndex } = (await s.api("GET", "/v1/job/app")).TaskGroups[0].Scaling;
    s.observe("scaling", { ID, Type, CreateIndex });
    const unchanged = { Job: await s.api("GET", "/v1/job/app"), Diff: true };
    const { Diff } = await s.api("PUT", "/v1/job/app/plan", unchanged);
    s.observe("plan shows the policy's index", JSON.stringify(Diff).includes("CreateIndex"));
    await s.register(file.replace("sleep 600", "sleep 601"));
    s.observe("history annotates", (await s.command("job history -p app")).includes("forces"));
    const events = await fetch(s.url(`/v1/event/stream?topic=Job:app&index=${Index}`), {
      signal: AbortSignal.timeout(DEADLINE_MS),
    });
    await s.api("DELETE", "/v1/job/app?purge=true");
    let text = "";
    for await (const piece of events.body ?? []) {
      text += Buffer.from(piece);
      if (/JobDeregistered.*\n/.test(text)) break;
    }
    s.observe("purge event", /"Deleted":true/.test(text));
  },

  async refusals(s) {
    await s.register(IDLE);
    const requests: readonly (readonly [method: string, path: string, body?: object])[] = [
      ["GET", "/v1/job/missing"],
      ["GET", "/v1/jobs?region=nowhere"],
      ["GET", "/v1/jobs?index=x"],
      ["GET", "/v1/var/missing"],
      ["PUT", "/v1/jobs", {}],
      ["PUT", "/v1/job/app/dispatch", {}],
      ["PUT", "/v1/job/app/periodic/force", {}],
      ["PUT", "/v1/job/app/revert", { JobID: "app", JobVersion: 9 }],
      ["GET", "/v1/quotas"],
    ];
    for (const [method, path, body] of requests) {
      const { status, text } = await s.request(method, path, body);
      s.observe(`${method} ${path}`, `${status} ${text}`);
    }
  },

  async requests(s) {
    const status = async (label: string, ...request: Parameters<typeof s.request>) =>
      s.observe(label, (await s.request(...request)).status);
    await status("HEAD", "HEAD", "/v1/jobs");
    await status("OPTIONS", "OPTIONS", "/v1/jobs");
    await status("semicolon", "GET", "/v1/jobs?prefix=a;b");
    await status("other origin", "PUT", "/v1/var/a", { Items: { b: "c" } }, { Origin: "http://other.test" });
    await status("filter on a secret", "GET", "/v1/nodes?filter=SecretID==a");
    await s.request("PUT", "/v1/var/b", { Items: { n: "1" } }, { "Idempotency-Key": "parity" });
    await status("key reused", "PUT", "/v1/var/b", { Items: { n: "2" } }, { "Idempotency-Key": "parity" });
    s.observe("double slash", (await fetch(s.url("/v1/job/a//b"), { redirect: "manual" })).status);
    const Job = await s.api("PUT", "/v1/jobs/parse", { JobHCL: IDLE });
    await status("control character", "PUT", "/v1/jobs", { Job: { ...Job, ID: "a\tb" } });
  },

  /** Reads every route with an existing object's ID for `{id}`, and then with an unknown ID. */
  async "every-read"(s) {
    const service = 'service {\nprovider = "nomad"\nname = "app"\n}';
    await s.register(jobFile({ job: QUICK_UPDATE, group: `${ON_FIRST_NODE}\n${service}\nscaling { max = 2 }` }));
    await s.api("PUT", "/v1/var/app", { Items: { a: "b" } });
    const [{ ID, EvalID, NodeID }] = await s.allocations({ running: 1 });
    const [[deployment], [policy]] = await Promise.all(
      ["deployments", "scaling/policies"].map((it) => s.api("GET", `/v1/${it}`)),
    );
    const ids: [RegExp, string][] = [
      [/allocation\/|\/fs\//, ID],
      [/evaluation\//, EvalID],
      [/deployment\//, deployment.ID],
      [/scaling\//, policy.ID],
      [/pool\/|namespace\//, "default"],
      [/node\//, NodeID],
      [/job\/|var\/|service\//, "app"],
    ];
    for (const path of routesOf("GET").filter((it) => !NEVER_ENDS.test(it))) {
      const known = ids.find(([pattern]) => pattern.test(path))?.[1];
      for (const id of path.includes("{id}") ? [known ?? [], UNKNOWN_ID].flat() : [""]) {
        const { status } = await s.request("GET", path.replace("{id}", id));
        s.observe(`${path.replaceAll("/", " ")}${id === UNKNOWN_ID ? " unknown" : ""}`.trim(), status);
      }
    }
  },

  /** Writes to every route with an unknown ID and an empty body, so that nothing changes. */
  async "every-write"(s) {
    for (const method of ["PUT", "DELETE"]) {
      for (const path of routesOf(method).filter((it) => !CHANGES_THE_REGION.test(it))) {
        const { status } = await s.request(method, path.replace("{id}", UNKNOWN_ID), {});
        s.observe(`${method}${path.replaceAll("/", " ")}`, status);
      }
    }
  },

  async "every-block"(s) {
    const file = readFileSync(join(import.meta.dirname, "../../parsers/everything.nomad.hcl"), "utf8");
    // Left out: what only Nomad 2.0 has, and forms that only Steppe accepts.
    const JobHCL = file
      .replace(/^ *(vault_namespace|max_run_duration|run_on_first_render|extra_claims|type = list\(object).*/gm, "")
      .replace('static = 8080 }, { name = "rpc",', 'static = 8080, to = 80 }, { name = "rpc", static = 0,')
      .replace("length(var.image)", "strlen(var.image)")
      .replace('scaling "horizontal"', "scaling")
      .replace(/(add|meta) = \{(?= a = "1" \}|\n +version)/g, "$1 {");
    const job = await s.api("PUT", "/v1/jobs/parse", { JobHCL, Variables: "replicas = 4" });
    s.observe("job", JSON.parse(JSON.stringify(job, (_, value) => (isUnset(value) ? undefined : value))));
  },

  async routes(s) {
    for (const path of [
      "status/summary",
      "status/scheduling",
      "agent/keyring/list",
      "agent/pprof/goroutine",
      "volumes?type=csi",
    ]) {
      s.observe(path, (await s.request("GET", `/v1/${path}`)).status);
    }
    const { Gauges } = await s.api("GET", "/v1/metrics");
    s.observe(
      "own metrics",
      Gauges.some((it: Json) => it.Name.startsWith("steppe.")),
    );
    s.observe("own token", await s.api("GET", "/v1/acl/token/self"));
    const [{ Attributes, NodeResources }] = await s.api("GET", "/v1/node/pool/default/nodes?os=true&resources=true");
    s.observe("pool's node", [Object.keys(Attributes), NodeResources !== null]);
    await s.register(jobFile({ job: 'meta { a = "b" }', group: "count = 0" }));
    s.observe("pool's job", (await s.api("GET", "/v1/node/pool/default/jobs?meta=true"))[0].Meta);
    s.observe("pool", await s.api("GET", "/v1/node/pool/default"));
  },
};
