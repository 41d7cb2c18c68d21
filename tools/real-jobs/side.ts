// One of the two systems that are compared: a single agent with its own Consul, and what a job's tasks get on it.
import { chmodSync, mkdirSync, mkdtempSync, realpathSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { until } from "@steppe/cluster";
import { freePort } from "@steppe/log/internal";
import { type RealProgram, startConsul } from "../../test/integrations/real-programs.ts";
import { normalize } from "../../test/nomad-parity/compare.ts";
import { nomadFrom, removeFolder, steppeFrom } from "../../test/nomad-parity/systems.ts";
import { call, type Json, watchUntil } from "../../test/support/api.ts";
import { watch } from "../watch.ts";
import { argumentsOf, variablesOf } from "./needs.ts";
import { BUSYBOX, IMAGE, readRecord, type TaskRecord } from "./recorder.ts";

/** Some tasks never start, so this much is spent on each of their jobs. */
const RUN_MS = 45_000;

export interface Side {
  readonly http: string;
  readonly folder: string;
  readonly consul: RealProgram;
  close(): Promise<void>;
}

/** By `group/task`: the task's record with what differs from run to run masked, or why there is none. */
export type Outcomes = ReadonlyMap<string, TaskRecord | string>;

export async function startSide(name: "Steppe" | "Nomad", engine: string, vault: string): Promise<Side> {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "steppe-real-jobs-")));
  // Tasks that run as another user reach their files through it.
  chmodSync(folder, 0o755);
  mkdirSync(join(folder, "data"));
  const consul = await startConsul();
  const [port, rpc, serf] = [await freePort(), await freePort(), await freePort()];
  const number = name === "Steppe" ? 1 : 2;
  const file = join(folder, "agent.hcl");
  const onlyForNomad = `
    bridge_network_name = "jobs${number}"
    bridge_network_subnet = "172.26.${number}.0/24"
    chroot_env {
      "/usr/bin/busybox" = "${BUSYBOX}"
      "/etc/passwd" = "/etc/passwd"
    }`;
  const config = `
    name = "node"
    data_dir = "${folder}/data"
    bind_addr = "127.0.0.1"
    ports {
      http = ${port}
      rpc = ${rpc}
      serf = ${serf}
    }
    server {
      enabled = true
      bootstrap_expect = 1
      heartbeat_grace = "5m"
    }
    client {
      enabled = true
      network_interface = "lo"
      cpu_total_compute = 1000000
      memory_total_mb = 1000000
      disk_total_mb = 1000000
      gc_disk_usage_threshold = 100
      min_dynamic_port = 2${number}000
      max_dynamic_port = 2${number}999
      cni_path = "/usr/lib/cni:/opt/cni/bin"
      ${name === "Nomad" ? onlyForNomad : 'options { "env.allowlist" = "*" }'}
    }
    consul { address = "${new URL(consul.address).host}" }
    vault {
      enabled = true
      address = "${vault}"
      default_identity {
        aud = ["vault.io"]
        ttl = "1h"
      }
    }
    plugin "raw_exec" {
      config { enabled = true }
    }`;
  const docker = `
    plugin "docker" {
      config {
        endpoint = "${engine}"
        infra_image = "${IMAGE}"
        gc {
          image = false
          dangling_containers { enabled = false }
        }
      }
    }`;
  writeFileSync(file, config + docker);
  writeFileSync(join(folder, "docker.hcl"), docker);
  const agent = name === "Steppe" ? await steppeFrom(file) : nomadFrom(file, join(folder, "docker.hcl"));
  const http = `http://127.0.0.1:${port}`;
  const close = async () => {
    await Promise.all([agent.kill(), consul.process.kill()]);
    removeFolder(folder);
  };
  await agent.line(({ msg }) => msg.includes("agent started"));
  await watchUntil(`${http}/v1/nodes`, ([it]: Json) => it?.Status === "ready" && it.Drivers.docker?.Healthy);
  return { http, folder, consul, close };
}

/** Runs a job from `withRecorders`, and stops it again. */
export async function runOn(side: Side, job: Json): Promise<Outcomes> {
  const url = (path: string) => `${side.http}/v1/${path}?namespace=${job.Namespace}`;
  const put = async (path: string, body: unknown) => {
    const { status, text } = await call("PUT", url(path), body);
    if (status !== 200) throw new Error(`refused: ${text}`);
  };
  const outcomes = new Map<string, TaskRecord | string>();
  let whyNone = "not placed";
  try {
    await put("namespace", { Name: job.Namespace });
    await provideFor(job, side, put);
    await put("jobs", { Job: job });
    const [path, dispatch] = [`job/${encodeURIComponent(job.ID)}`, job.ParameterizedJob];
    if (dispatch != null) {
      const Meta = Object.fromEntries((dispatch.MetaRequired ?? []).map((key: string) => [key, `some ${key}`]));
      await put(`${path}/dispatch`, { Meta, Payload: dispatch.Payload === "forbidden" ? null : btoa("a payload") });
    } else if (job.Periodic != null) await put(`${path}/periodic/force`, {});
    const collect = () => readOutcomes(side, job, outcomes);
    await until("all tasks have started or failed", collect, { timeoutMs: RUN_MS, pauseMs: 250 }).catch(
      () => undefined,
    );
    // Once more: a task's record includes the files that its siblings have added to the shared directory since.
    await readOutcomes(side, job, outcomes);
  } catch (error) {
    whyNone = (error as Error).message;
  }
  for (const { ID } of (await call("GET", url("jobs"))).body ?? []) {
    await call("DELETE", `${url(`job/${encodeURIComponent(ID)}`)}&purge=false`);
  }
  const hasEnded = (it: Json) => !["pending", "running"].includes(it.ClientStatus);
  await watch(url("allocations"), (list: Json[]) => list.every(hasEnded), RUN_MS).catch(() => undefined);
  return new Map(taskNames(job).map((name) => [name, outcomes.get(name) ?? whyNone]));
}

export function taskNames(job: Json): string[] {
  return (job.TaskGroups ?? []).flatMap((group: Json) =>
    (group.Tasks ?? []).map((it: Json) => `${group.Name}/${it.Name}`),
  );
}

/** The variables, keys and services that its templates read. */
async function provideFor(job: Json, side: Side, put: (path: string, body: unknown) => Promise<void>): Promise<void> {
  for (const [Path, items] of variablesOf(job)) {
    const Items = Object.fromEntries(Object.keys(items).map((name) => [name, `some-${name}`]));
    // Paths that only Consul would take are refused.
    await put(`var/${Path}`, { Path, Items }).catch(() => undefined);
  }
  for (const key of argumentsOf(job, "key")) await side.consul.api("PUT", `kv/${key.replace(/^\//, "")}`, "some-value");
  const queried = (functionName: string) =>
    argumentsOf(job, functionName).map((query) => {
      const [Name, ...Tags] = query
        .replace(/[@|~].*/, "")
        .split(".")
        .reverse();
      return { Name, Tags, Address: "127.0.0.2" };
    });
  for (const service of queried("service")) {
    const Service = { Service: service.Name, Tags: service.Tags, Address: service.Address, Port: 8000 };
    await side.consul.api("PUT", "catalog/register", { Node: "other", Address: service.Address, Service });
  }
  const Services = queried("nomadService").map((it) => ({ ...it, Provider: "nomad", PortLabel: "" }));
  if (Services.length === 0) return;
  const Tasks = [{ Name: "sleep", Driver: "raw_exec", Config: { command: BUSYBOX, args: ["sleep", "1000"] } }];
  await put("jobs", {
    Job: { ID: PROVIDER, Namespace: job.Namespace, TaskGroups: [{ Name: "all", Services, Tasks }] },
  });
  const count = new Set(Services.map((it) => it.Name)).size;
  const listed = `${side.http}/v1/services?namespace=${job.Namespace}`;
  await watch(listed, (list: Json) => list?.[0]?.Services.length === count, RUN_MS);
}

const PROVIDER = "services-for-templates";

/** Adds to `outcomes`. Returns whether nothing is left to wait for. */
async function readOutcomes(side: Side, job: Json, outcomes: Map<string, TaskRecord | string>): Promise<boolean> {
  const listed = await call<Json[]>("GET", `${side.http}/v1/allocations?namespace=${job.Namespace}&resources=true`);
  const settled = new Set<string>();
  // The first of a group comes last, and so counts: a replacement would hide why it failed.
  const newestFirst = listed.body.filter((it) => it.JobID !== PROVIDER).sort((a, b) => b.CreateIndex - a.CreateIndex);
  for (const allocation of newestFirst) {
    const group = job.TaskGroups.find((it: Json) => it.Name === allocation.TaskGroup);
    for (const [n, task] of group.Tasks.entries()) {
      const [name, state] = [`${group.Name}/${task.Name}`, allocation.TaskStates?.[task.Name]];
      // A failed task ends its siblings at a moment that differs from run to run.
      const failed = Object.values(allocation.TaskStates ?? {}).find((it: Json) => it.Failed);
      const record = failed ? undefined : readRecord(join(side.folder, "data/alloc", allocation.ID), task, n);
      outcomes.set(
        name,
        record === undefined ? reasonIn(failed ?? state, allocation) : masked(record, side, allocation),
      );
      if (record !== undefined || failed !== undefined) settled.add(name);
    }
  }
  return settled.size === taskNames(job).length;
}

function reasonIn(state: Json, { ClientStatus, ClientDescription }: Json): string {
  const events: Json[] = state?.Events ?? [];
  const telling = events.filter((it) => !["Received", "Task Setup", "Downloading Artifacts"].includes(it.Type));
  return telling.map((it) => `${it.Type}: ${it.DisplayMessage}`).join("; ") || `${ClientStatus} ${ClientDescription}`;
}

function masked(record: TaskRecord, { folder }: Side, { ID, AllocatedResources }: Json): TaskRecord {
  const { Shared, Tasks } = AllocatedResources;
  const networks: Json[] = [Shared, ...Object.values(Tasks ?? {})].flatMap((it) => it.Networks ?? []);
  let text = JSON.stringify(normalize(record, folder))
    .replaceAll(ID.slice(0, 8), "<short id>")
    .replace(/eyJ[\w-]+\.[\w-]+\.[\w-]+/g, "<jwt>")
    .replace(/"HOSTNAME":"[\da-f]{12}"/, '"HOSTNAME":"<container>"')
    .replace(/172\.26\.\d+\.\d+/g, "<bridge address>");
  for (const { Label, Value } of networks.flatMap((it) => it.DynamicPorts ?? [])) {
    text = text.replace(new RegExp(`(?<!\\d)${Value}(?!\\d)`, "g"), `<port ${Label}>`);
  }
  return JSON.parse(text);
}
