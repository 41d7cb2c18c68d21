// A web server as a job, and what its users see of it.
import { get } from "node:http";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { call, type Json } from "./api.ts";
import { mockTaskJob } from "./jobs.ts";

export const HTTPD = 'busybox httpd -f -p "$NOMAD_PORT_http" -h "$NOMAD_TASK_DIR"';

export interface WebJob {
  readonly driver?: string;
  /** Makes it a docker job that listens on 8080. */
  readonly image?: string;
  readonly mode?: string;
  readonly script?: string;
  /** A template of the page. */
  readonly page?: string;
}

/** Its service has the job's name. It may not restart, so a test notices when a fault counts as the task's failure. */
export function webJob(
  id: string,
  { driver = "raw_exec", image, mode = "host", script = HTTPD, page = id }: WebJob = {},
): Json {
  const check = { Name: "page", Type: "http", Path: "/", Interval: 1e9, Timeout: 1e9 };
  const job: Json = mockTaskJob(id, {
    driver: image === undefined ? driver : "docker",
    config: { command: "/bin/sh", args: ["-c", script], ...(image !== undefined && { image, ports: ["http"] }) },
    group: {
      Networks: [{ Mode: mode, DynamicPorts: [{ Label: "http", To: image === undefined ? 0 : 8080 }] }],
      Services: [{ Name: id, Provider: "nomad", PortLabel: "http", Checks: [check] }],
      RestartPolicy: { Attempts: 0, Mode: "fail" },
    },
  });
  const Templates = [{ EmbeddedTmpl: page, DestPath: "local/index.html", ChangeMode: "noop" }];
  Object.assign(job.TaskGroups[0].Tasks[0], { Templates, KillSignal: "SIGKILL" });
  return job;
}

export interface Instance {
  readonly allocation: string;
  readonly url: string;
}

/** Registers the job, and waits as `serving` does. */
export async function serve(api: string, id: string, options?: WebJob): Promise<Instance> {
  expect(await call("PUT", `${api}/v1/jobs`, { Job: webJob(id, options) })).toMatchObject({ status: 200 });
  return serving(api, id);
}

/** Waits until exactly one instance is listed, and answers at its address. */
export function serving(api: string, name: string): Promise<Instance> {
  const attempt = async (): Promise<Instance> => {
    const { body } = await call("GET", `${api}/v1/service/${name}`);
    if (body.length !== 1) throw new Error((await call("GET", `${api}/v1/job/${name}/allocations`)).text);
    const instance = { allocation: body[0].AllocID, url: `http://${body[0].Address}:${body[0].Port}/` };
    expect(await visit(instance, 5_000)).toBe("answers");
    return instance;
  };
  return eventually(`${name} is served`, attempt);
}

/** "answers", "hangs", or the code of the error. */
export function visit({ url }: Instance, timeoutMs = DEADLINE_MS): Promise<string> {
  return new Promise((resolve) => {
    get(url, { agent: false, signal: AbortSignal.timeout(timeoutMs) }, (response) => {
      resolve(response.resume().statusCode === 200 ? "answers" : `status ${response.statusCode}`);
    }).on("error", ({ code }: NodeJS.ErrnoException) => resolve(code === "ABORT_ERR" ? "hangs" : String(code)));
  });
}

export async function expectAll(
  instances: readonly Instance[],
  outcome: "answers" | "hangs" | "ECONNREFUSED",
): Promise<void> {
  const seen = await Promise.all(instances.map((it) => visit(it, outcome === "hangs" ? 300 : undefined)));
  expect(seen).toEqual(instances.map(() => outcome));
}

export async function checksPass(api: string, { allocation }: Instance): Promise<void> {
  await eventually("the check passes", async () => {
    const { body } = await call("GET", `${api}/v1/client/allocation/${allocation}/checks`);
    expect(Object.values(body)).toMatchObject([{ Status: "success" }]);
  });
}
