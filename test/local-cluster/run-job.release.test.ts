// `cluster.run` and `cluster.service`. The gate has them in the examples.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { Cluster, type RunJobOptions } from "steppe/testing";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { mockTaskJob } from "../support/jobs.ts";

const QUICK = { MinHealthyTime: 1e8 };
const NO_RETRY = {
  RestartPolicy: { Attempts: 0, Mode: "fail" },
  ReschedulePolicy: { Attempts: 0, Unlimited: false },
};
const IN_US_AND_EU = { Multiregion: { Regions: [{ Name: "us" }, { Name: "eu" }] } };

const folder = mkdtempSync(join(tmpdir(), "steppe-run-job-"));
afterAll(() => rmSync(folder, { recursive: true }));

/** Answers with the variable `words`, and passes its check unless `status` says otherwise. */
const WEB = join(folder, "web.nomad.hcl");
writeFileSync(
  WEB,
  `variable "words" { type = list(string) }
  variable "status" { default = 200 }
  variable "count" { default = 1 }
  job "web" {
    update { min_healthy_time = "100ms" }
    group "web" {
      count = var.count
      network {
        port "http" {}
      }
      service {
        name     = "web"
        port     = "http"
        provider = "nomad"
        tags     = ["blue"]
        check {
          type     = "http"
          path     = "/"
          interval = "1s"
          timeout  = "1s"
        }
      }
      task "web" {
        driver = "raw_exec"
        env { WORDS = join(" ", var.words) }
        config {
          command = "node"
          args = ["-e", "http.createServer((_, it) => it.writeHead(\${var.status}).end(process.env.WORDS)).listen(process.env.NOMAD_PORT_http)"]
        }
      }
    }
  }`,
);

function shellJob(id: string, script: string, parts: Parameters<typeof mockTaskJob>[1] = {}): object {
  return mockTaskJob(id, { driver: "raw_exec", config: { command: "/bin/sh", args: ["-c", script] }, ...parts });
}

async function answers(cluster: Cluster): Promise<string[]> {
  return await Promise.all((await cluster.service("web")).map(async ({ url }) => (await fetch(url)).text()));
}

describe("in three regions with access control", () => {
  let cluster: Cluster;
  beforeAll(async () => {
    const regions = [{ name: "us", clients: 2 }, "eu", { name: "ap", clients: 0 }];
    cluster = await Cluster.start({ regions, natsNodes: 0, acl: true, logFolder: false });
    return () => cluster.close();
  });
  const statuses = async (region: string, id: string): Promise<string[]> => {
    const { body } = await cluster
      .region(region)
      .request<{ ClientStatus: string }[]>("GET", `/v1/job/${id}/allocations`);
    return body.map(({ ClientStatus }) => ClientStatus).sort();
  };

  test("a service runs with its variables, and after an update only the new version answers", async () => {
    const result = await cluster.run(WEB, { region: "eu", vars: { words: ["a", "%{b}"], count: 2 } });
    expect(result).toEqual({ id: "web", namespace: "default", regions: ["eu"], warnings: "" });
    expect(await answers(cluster)).toEqual(["a %{b}", "a %{b}"]);
    expect((await cluster.service("web"))[0]).toMatchObject({ region: "eu", node: "eu/client-1", tags: ["blue"] });
    expect(await cluster.service("web", { region: "us" })).toEqual([]);

    const update = { region: "eu", vars: { words: ["new"], count: 2 } };
    await cluster.run(WEB, update);
    expect(await answers(cluster)).toEqual(["new", "new"]);
    await cluster.run(WEB, update);
  });

  test("a misspelled service gets one warning, but not one that a job has, or one that resembles none", async () => {
    const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
    onTestFinished(() => warn.mockRestore());
    const Services = ["web2", `web-\${NOMAD_ALLOC_INDEX}`].map((Name) => ({ Name, Provider: "nomad" }));
    const Job = mockTaskJob("idle", { group: { Count: 0, Services } });
    expect((await cluster.region("us").request("PUT", "/v1/jobs", { Job })).status).toBe(200);

    for (const name of ["wbe", "wbe", "web2", "web-0", "database"]) expect(await cluster.service(name)).toEqual([]);

    expect(warn.mock.calls).toEqual([
      ['No job in us or eu or ap has the service "wbe"; did you mean "web"?', "SteppeWarning"],
    ]);
    expect(cluster.warnings).toEqual([]);
  });

  test("a timeout names the failing check, and the instance is not listed as passing", async () => {
    // Repeated, because the timeout may come before the check has run.
    await eventually(() =>
      expect(cluster.run(WEB, { vars: { words: ["sick"], status: 503 }, timeoutMs: 10_000 })).rejects.toThrow(
        /^job web is not healthy after 10s:\n {2}in us: Deployment is running\n {4}service "web" does not pass its check.*last answer: HTTP 503: sick$/,
      ),
    );
    expect(await cluster.service("web", { region: "us" })).toEqual([]);
    expect(await cluster.service("web", { region: "us", passing: false })).toHaveLength(1);
  });

  test.concurrent.for([
    ["batch", ["complete"]],
    ["sysbatch", ["complete", "complete"]],
    ["system", ["running", "running"]],
  ] as const)("run waits for a %s job", async ([type, expected], { expect }) => {
    await cluster.run(mockTaskJob(type, { type, config: { run_for: type === "system" ? "1h" : "2s" } }));
    expect(await statuses("us", type)).toEqual(expected);
  });

  test("run waits for a system job's update on every node", async () => {
    const group = { Update: { MaxParallel: 1, MinHealthyTime: 2e9 } };
    await cluster.run(mockTaskJob("agent", { type: "system", group }));
    await cluster.run(mockTaskJob("agent", { type: "system", group, config: { run_for: "2h" } }));
    expect(await statuses("us", "agent")).toEqual(["complete", "complete", "running", "running"]);
  });

  test("run waits for a multiregion update in the last region, and creates a missing namespace", async () => {
    const Multiregion = { ...IN_US_AND_EU.Multiregion, Strategy: { MaxParallel: 1 } };
    const parts = { job: { Multiregion }, group: { Update: { MinHealthyTime: 2e9 } } };
    await cluster.run(mockTaskJob("both", parts));
    await cluster.run(mockTaskJob("both", { ...parts, config: { run_for: "2h" } }));
    expect(await statuses("eu", "both")).toEqual(["complete", "running"]);

    const other = mockTaskJob("once", { type: "batch", config: {}, job: { ...IN_US_AND_EU, Namespace: "team" } });
    expect(await cluster.run(other)).toMatchObject({ namespace: "team", regions: ["us", "eu"] });
  });

  test("a singleton runs in one region, also after an update", async () => {
    const Meta = { steppe_singleton: "true", steppe_failover_voters: "us,eu,ap" };
    const parts = { job: { ...IN_US_AND_EU, Meta }, group: { Update: QUICK } };
    await cluster.run(shellJob("only", "exec sleep 3600", parts));
    await cluster.run(shellJob("only", "exec sleep 3601", parts));
    expect([await statuses("us", "only"), await statuses("eu", "only")]).toEqual([["complete", "running"], []]);
  });

  const failures: [name: string, job: object | string, expected: RegExp, options?: RunJobOptions][] = [
    ["a missing file", "none.hcl", /^cannot read none.hcl/],
    ["a URL as a string", "file:///no%20such.hcl", /^cannot read \/no such.hcl/],
    ["no job", undefined as never, /^the job must be a path, a URL or an object, got undefined$/],
    ["one variable file", WEB, /^varFiles must be an array/, { varFiles: "a.hcl" as never }],
    ["an unknown variable", WEB, /wrods/, { vars: { words: [], wrods: [] } }],
    ["variables for JSON", mockTaskJob("json"), /has no variables/, { vars: { a: 1 } }],
    ["an unknown option", WEB, /^unknown option timeout: expected/, { timeout: 1 } as RunJobOptions],
    ["an unknown region", mockTaskJob("far"), /^cannot run job far: unknown region mars/, { region: "mars" }],
    ["an invalid job", mockTaskJob("invalid", { driver: "" }), /^cannot run job invalid: .*driver/is],
    ["no room", mockTaskJob("huge", { cpu: 9e6 }), /^job huge has failed:\n.*in us: 0 of 1.*\n.*exhausted \(cpu\)$/],
    ["no room for a system job", mockTaskJob("wide", { type: "system", cpu: 9e6 }), /has failed:.*exhausted/s],
    [
      "a region without nodes",
      mockTaskJob("three", { job: { Multiregion: { Regions: [{ Name: "eu" }, { Name: "ap" }] } } }),
      /has failed:.*in ap: 0 of 1.*no node .*is ready/s,
    ],
    [
      "a missing program",
      mockTaskJob("nope", { driver: "raw_exec", config: { command: "/bin/nope" } }),
      /has failed:.*Driver Failure: .*\/bin\/nope/s,
    ],
    [
      "a batch job that fails late",
      shellJob("late", "sleep 3; echo no table >&2; exit 2", { type: "batch", group: NO_RETRY }),
      /has failed:.*0 of 1 allocations are complete.*Exit Code: 2.*standard error ends with: no table$/s,
    ],
    [
      "a crash loop",
      shellJob("loop", "sleep 2; exit 3", { group: { RestartPolicy: { Attempts: 50, Delay: 1e9, Interval: 6e11 } } }),
      /not healthy after 15s:.*Exit Code: 3/s,
      { timeoutMs: 15_000 },
    ],
  ];
  test.concurrent.for(failures)("run rejects with the reason: %s", async ([, job, expected, options], { expect }) => {
    await expect(cluster.run(job, options)).rejects.toThrow(expected);
  });

  test.concurrent.for([
    ["one region", {}],
    ["several regions", IN_US_AND_EU],
  ] as const)("an update in %s that is rolled back fails, although the job runs", async ([name, job], { expect }) => {
    const id = name.replace(" ", "-");
    const Update = { MinHealthyTime: 1e9, AutoRevert: true, ProgressDeadline: 0 };
    const parts = { job, group: { Update, RestartPolicy: NO_RETRY.RestartPolicy } };
    await cluster.run(shellJob(id, "exec sleep 3600", parts));
    await expect(cluster.run(shellJob(id, "exit 4", parts))).rejects.toThrow(/has failed:.*rolling back/s);
    await cluster.run(shellJob(id, "exec sleep 3600", parts));
  });

  test("an abort signal ends the wait", async () => {
    const never = mockTaskJob("never", { type: "batch" });
    await expect(cluster.run(never, { signal: AbortSignal.timeout(1_000) })).rejects.toHaveProperty(
      "name",
      "TimeoutError",
    );
  });

  test("allocations on a crashed node or in a crashed region do not count as healthy", async () => {
    const job = mockTaskJob("last", { job: IN_US_AND_EU, group: { Update: QUICK } });
    await cluster.run(job);
    await cluster.crash("eu/client-1");
    await eventually(() =>
      expect(cluster.run(job, { timeoutMs: 2_000 })).rejects.toThrow("in eu: 0 of 1 allocations are running"),
    );

    await cluster.crash("eu");
    await eventually(() =>
      expect(cluster.run(job, { timeoutMs: 2_000 })).rejects.toThrow("in eu: the region is unreachable"),
    );
    expect(await cluster.service("web")).toEqual([]);
    await expect(cluster.service("web", { region: "eu" })).rejects.toThrow("no server in eu is running");
  });
});

test("with `network`, the host reaches instances under a partition; close rejects a pending run", async () => {
  await using cluster = await Cluster.start({ regions: ["us", "eu"], natsNodes: 0, network: true, logFolder: false });
  await expect(cluster.run(mockTaskJob("image", { driver: "docker" }))).rejects.toThrow("the option dockerJobs");
  await cluster.run(WEB, { vars: { words: ["hello"] } });
  await cluster.partition("us");
  expect(await cluster.service("web")).toMatchObject([{ address: expect.stringMatching(/^10\./), host: "127.0.0.1" }]);
  expect(await answers(cluster)).toEqual(["hello"]);

  const waiting = expect(cluster.run(mockTaskJob("never", { type: "batch" }))).rejects.toThrow("cluster was closed");
  await eventually(async () => expect((await cluster.region("us").request("GET", "/v1/job/never")).status).toBe(200));
  await cluster.close();
  await waiting;
});
