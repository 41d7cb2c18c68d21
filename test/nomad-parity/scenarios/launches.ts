// What may be done to periodic and parameterized jobs, and to their children.
import type { Json } from "../../support/api.ts";
import { jobFile } from "../job-file.ts";
import type { Scenario, Scenarios } from "../scenario.ts";
import type { Session } from "../session.ts";

const periodic = (more = "") => `periodic {\ncrons = ["0 0 1 1 * 2099"]\n${more}\n}\n`;
const PARAMETERIZED = "parameterized {}\n";

const pathOf = (id: string) => `/v1/job/${encodeURIComponent(id)}`;
const dispatch = async (s: Session): Promise<string> =>
  (await s.api("PUT", "/v1/job/app/dispatch", {})).DispatchedJobID;

/** Tries every call that starts or changes a job. The group has no allocations, so nothing runs. */
function everyCall(job: string, target: (s: Session) => Promise<string> = async () => "app"): Scenario {
  return async (s) => {
    await s.register(jobFile({ type: "batch", job, group: "count = 0" }));
    const JobID = await target(s);
    const attempt = async (label: string, method: string, suffix: string, body?: Json) => {
      const answer = await s.request(method, pathOf(JobID) + suffix, body);
      s.observe(label, answer.status === 200 ? { evaluates: Boolean(answer.body.EvalID) } : answer.text.trim());
    };
    const Job = await s.api("GET", pathOf(JobID));
    await attempt("force", "PUT", "/periodic/force");
    await attempt("dispatch", "PUT", "/dispatch", {});
    await attempt("evaluate", "PUT", "/evaluate", { JobID });
    await attempt("register with a payload", "PUT", "", {
      Job: { ...Job, ID: JobID, Dispatched: false, Payload: "eA==" },
    });
    await attempt("register", "PUT", "", { Job: { ...Job, Dispatched: false, Priority: 60 } });
    await attempt("scale", "PUT", "/scale", { Count: 0, Target: { Group: "g" } });
    await attempt("stop", "DELETE", "");
    await attempt("force when stopped", "PUT", "/periodic/force");
    await attempt("dispatch when stopped", "PUT", "/dispatch", {});
    await attempt("revert", "PUT", "/revert", { JobID, JobVersion: 0 });
  };
}

export const scenarios: Scenarios = {
  "calls-periodic": everyCall(periodic()),
  "calls-periodic-disabled": everyCall(periodic("enabled = false")),
  "calls-parameterized": everyCall(PARAMETERIZED),
  "calls-dispatched": everyCall(PARAMETERIZED, dispatch),
  "calls-periodic-parameterized": everyCall(periodic() + PARAMETERIZED),
  "calls-periodic-dispatched": everyCall(periodic() + PARAMETERIZED, dispatch),

  async "dispatched-job-stops"(s) {
    await s.register(jobFile({ type: "batch", job: PARAMETERIZED, task: 'dispatch_payload { file = "input" }' }));
    const id = await dispatch(s);
    const [{ ID }] = await s.allocations({ running: 1 });
    s.observe("file of no payload", (await s.request("GET", `/v1/client/fs/stat/${ID}?path=main/local/input`)).status);
    await s.api("DELETE", pathOf(id));
    const [{ DesiredStatus }] = await s.allocations({ complete: 1 });
    s.observe("desired", DesiredStatus);
  },
};
