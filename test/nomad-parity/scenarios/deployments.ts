import type { Json } from "../../support/api.ts";
import { ON_FIRST_NODE, QUICK_UPDATE, taskBlock, unloggedJobFile } from "../job-file.ts";
import type { Scenario, Scenarios } from "../scenario.ts";
import type { Session } from "../session.ts";

function ended(s: Session, version: number, region = "east"): Promise<Json> {
  const isOver = (it: Json) => it?.JobVersion === version && ["successful", "failed"].includes(it.Status);
  return s.until(`/v1/job/app/deployment?region=${region}`, isOver);
}

const SYSTEM = { type: "system", job: QUICK_UPDATE };
const CHANGED = 'env { RELEASE = "second" }';

/** A failed task waits for its restart for longer than the main task needs to count as healthy. */
function poststart(script: string): Scenario {
  const group = `update { min_healthy_time = "8s" }
    restart {\nattempts = 1\ndelay = "15s"\nmode = "fail"\n}
    ${taskBlock("after", script, 'lifecycle { hook = "poststart" }')}`;
  return async (s) => {
    await s.register(unloggedJobFile({ group }));
    const [{ DeploymentStatus }] = await s.until(
      "/v1/job/app/allocations",
      (it) => typeof it[0]?.DeploymentStatus?.Healthy === "boolean",
    );
    s.observe("healthy", DeploymentStatus.Healthy);
  };
}

export const scenarios: Scenarios = {
  async "system-defaults"(s) {
    await s.command("job run -", { stdin: unloggedJobFile({ type: "system" }), ownCommand: true });
    s.observe("groups", (await ended(s, 0)).TaskGroups);
  },

  async "system-in-place"(s) {
    for (const [version, tag] of ["blue", "green"].entries()) {
      const group = `${ON_FIRST_NODE}\nservice {\nprovider = "nomad"\ntags = ["${tag}"]\n}`;
      await s.register(unloggedJobFile({ ...SYSTEM, group }));
      s.observe(tag, (await ended(s, version)).Status);
    }
    await s.allocations({ running: 1 });
  },

  async "preferences-in-place"(s) {
    const affinity = `affinity {\nattribute = "\${node.datacenter}"\nvalue = "dc1"\n}`;
    const spread = `spread { attribute = "\${node.datacenter}" }`;
    const changes = [{ group: affinity }, { task: affinity }, { group: spread }];
    await s.register(unloggedJobFile({ job: QUICK_UPDATE }));
    await ended(s, 0);
    for (const [n, change] of changes.entries()) {
      const file = unloggedJobFile({ job: QUICK_UPDATE, ...change });
      const Job = await s.api("POST", "/v1/jobs/parse", { JobHCL: file });
      const { Annotations, Diff } = await s.api("PUT", "/v1/job/app/plan", { Job, Diff: true });
      const { InPlaceUpdate, DestructiveUpdate } = Annotations.DesiredTGUpdates.g;
      s.observe(`plan ${n}`, [InPlaceUpdate, DestructiveUpdate, Diff.TaskGroups[0].Tasks[0].Annotations]);
      await s.register(file);
      await ended(s, n + 1);
    }
    s.observe("allocations", (await s.api("GET", "/v1/job/app/allocations")).length);
  },

  async "system-canary"(s) {
    const job = { ...SYSTEM, group: "update { canary = 50 }" };
    await s.register(unloggedJobFile(job));
    await ended(s, 0);
    await s.register(unloggedJobFile({ ...job, task: CHANGED }));
    const waiting = await s.until(
      "/v1/job/app/deployment",
      (it) => it.JobVersion === 1 && it.TaskGroups.g.HealthyAllocs > 0,
    );
    s.observe("waiting", [waiting.StatusDescription, waiting.TaskGroups]);
    await s.command("job promote -detach app");
    s.observe("promoted", (await ended(s, 1)).Status);
    await s.allocations({ complete: 2, running: 2 });
  },

  async "system-auto-revert"(s) {
    const job = { ...SYSTEM, group: 'update { auto_revert = true }\nrestart {\nattempts = 0\nmode = "fail"\n}' };
    await s.register(unloggedJobFile(job));
    await ended(s, 0);
    await s.register(unloggedJobFile(job).replace("/bin/sh", "/no/such/program"));
    await s.until("/v1/job/app", ({ Version }) => Version === 2);
    const all: Json[] = await s.api("GET", "/v1/job/app/deployments");
    s.observe("failed", all.find(({ JobVersion }) => JobVersion === 1).StatusDescription);
    const isReverted = (it: Json) => it.JobVersion === 2 && it.ClientStatus === "running";
    await s.until("/v1/job/app/allocations", (it) => it.filter(isReverted).length === 2);
  },

  "poststart-fails": poststart("exit 1"),
  "poststart-succeeds": poststart("true"),
  "poststart-runs-on": poststart("exec sleep 600"),

  async "system-multiregion"(s) {
    const job = `${QUICK_UPDATE}\nmultiregion {\nstrategy { max_parallel = 1 }\nregion "east" {}\nregion "west" {}\n}`;
    await s.api("PUT", `/v1/namespace/${s.namespace}?region=west`, { Name: s.namespace });
    const results: string[] = [];
    for (const [version, task] of ["", CHANGED].entries()) {
      const { code } = await s.attempt("job run -", { stdin: unloggedJobFile({ type: "system", job, task }) });
      if (code !== 0) break;
      for (const region of ["east", "west"]) {
        const { Status, TaskGroups } = await ended(s, version, region);
        results.push(`${region} ${Status} on ${TaskGroups.g.HealthyAllocs}`);
      }
    }
    s.observe("deployments", results.join(", "));
  },
};
