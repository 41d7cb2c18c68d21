// Statuses and JSON of the HTTP API.
import type { Json } from "../../kit/api.ts";
import { jobFile, ON_FIRST_NODE, QUICK_UPDATE } from "../job-file.ts";
import type { Scenarios } from "../scenario.ts";

const IDLE = jobFile({ group: "count = 0" });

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

  async routes(s) {
    for (const path of ["status/summary", "agent/keyring/list", "agent/pprof/goroutine", "volumes?type=csi"]) {
      s.observe(path, (await s.request("GET", `/v1/${path}`)).status);
    }
    const { Gauges } = await s.api("GET", "/v1/metrics");
    s.observe(
      "own metrics",
      Gauges.some((it: Json) => it.Name.startsWith("steppe.")),
    );
    s.observe("pool", await s.api("GET", "/v1/node/pool/default"));
  },
};
