// The jobs and the variable that the screenshots show.
import type { Region } from "@steppe/cluster";
import { demoJob } from "../../test/support/jobs.ts";

/** A web server that answers, writes what it was asked, and keeps a variable. */
const WEB = `job "web" {
  group "web" {
    count = 3
    network {
      port "http" {}
    }
    service {
      name     = "web"
      port     = "http"
      provider = "nomad"
      tags     = ["public"]
      check {
        type     = "tcp"
        interval = "5s"
        timeout  = "2s"
      }
    }
    task "serve" {
      driver = "raw_exec"
      config {
        command = "${process.execPath}"
        args    = ["-e", <<SCRIPT
          require("http").createServer((_, reply) => reply.end("hello")).listen(process.env.NOMAD_PORT_http, process.env.NOMAD_IP_http);
          setInterval(() => console.log("\\x1b[32mGET\\x1b[0m /health 200 in " + (1 + Math.random() * 9).toFixed(1) + " ms"), 1000);
        SCRIPT
        ]
      }
      resources {
        cpu    = 100
        memory = 64
      }
    }
  }
}
`;

export async function fill(region: Region): Promise<void> {
  for (const count of [2, 3]) {
    const { body: Job } = await region.request<object>("PUT", "/v1/jobs/parse", {
      JobHCL: WEB.replace("count = 3", `count = ${count}`),
    });
    await region.request("PUT", "/v1/jobs", { Job, Submission: { Source: WEB, Format: "hcl2" } });
  }
  for (const id of ["hello", "mailer", "reports"]) {
    await region.request("PUT", `/v1/job/${id}`, { Job: demoJob(id) });
  }
  const [group] = demoJob("report").TaskGroups;
  const report = { ID: "report", Type: "batch", Datacenters: ["dc1"], TaskGroups: [{ ...group, Count: 1 }] };
  const ParameterizedJob = { MetaRequired: ["month"], MetaOptional: ["format"] };
  await region.request("PUT", "/v1/job/report", { Job: { ...report, ParameterizedJob } });
  await region.request("PUT", "/v1/job/report/dispatch", { Meta: { month: "May" } });
  const Periodic = { Enabled: true, SpecType: "cron", Spec: "0 3 * * *" };
  await region.request("PUT", "/v1/job/nightly", { Job: { ...report, ID: "nightly", Periodic } });
  await region.request("DELETE", "/v1/job/mailer");
  const large = demoJob("large");
  for (const { Tasks } of large.TaskGroups) for (const { Resources } of Tasks) Resources.MemoryMB = 4_000_000;
  await region.request("PUT", "/v1/job/large", { Job: large });
  const broken = demoJob("broken");
  for (const { Tasks } of broken.TaskGroups) for (const { Config } of Tasks) Config.command = "/bin/nope";
  await region.request("PUT", "/v1/job/broken", { Job: broken });
  await region.request("PUT", "/v1/var/nomad/jobs/web", {
    Path: "nomad/jobs/web",
    Items: { user: "web", password: "x" },
  });
}

/** A multiregion job with failover. */
export async function registerShop(region: Region, regions: readonly string[]): Promise<void> {
  const [shop] = demoJob("shop").TaskGroups;
  await region.request("PUT", "/v1/jobs", {
    Job: {
      ...demoJob("shop"),
      TaskGroups: [{ ...shop, Count: 0 }],
      Meta: { steppe_failover_after: "2s", steppe_failback_after: "2s" },
      Multiregion: { Regions: regions.map((Name) => ({ Name, Count: 2 })) },
    },
  });
}

/** Updates the job `hello` with a canary that waits for its promotion. */
export async function startCanary(region: Region): Promise<void> {
  const job = demoJob("hello");
  const TaskGroups = job.TaskGroups.map((group) => ({ ...group, Meta: { release: "2" }, Update: { Canary: 1 } }));
  await region.request("PUT", "/v1/job/hello", { Job: { ...job, TaskGroups } });
}
