// What keeps the trials of a scenario from running side by side.
import { existsSync, statSync } from "node:fs";
import { isLocalHost } from "@steppe/cluster";
import type { Plan } from "../scenario/plan.ts";

const HOST_AND_PORT = /(\[[\d:a-f.]+\]|(?<![\w.-])[\w.-]+):\d+/gi;
const TEMPORARY_PATH = /(?<![\w./}-])(\/var)?\/tmp\/[\w./-]*/g;
const STATIC_PORT = /"ReservedPorts":\[\{/;

/** Names a port, subnet or path of this machine that every trial would use, if the scenario shows one. */
export function sharedResource({
  cluster,
  project,
  jobs,
  probes,
  workloads,
  steps,
  faults,
  checks,
}: Plan): string | undefined {
  if (cluster.httpPort) return `port ${cluster.httpPort}`;
  const [published] = project?.services.flatMap((it) => [...it.published, ...(it.publishedUdp ?? [])]) ?? [];
  if (published !== undefined) return `the published port ${published.wanted}`;
  if (project?.subnets?.length) return `the subnet ${project.subnets[0]}`;
  const shared = project?.trees?.find(({ mode }) => mode === "shared");
  if (shared !== undefined) return shared.name;
  // With `network` or in containers, each node has its own ports. Docker tasks publish theirs on this machine.
  const unconfined = cluster.network || cluster.docker ? [] : jobs;
  if (STATIC_PORT.test(JSON.stringify(cluster.dockerJobs ? jobs : unconfined))) return "a job's static port";
  const clients = [probes, workloads, steps, faults, checks];
  const paths = textOf([clients, cluster.docker ? [] : jobs]).match(TEMPORARY_PATH) ?? [];
  const addresses = [...textOf([clients, unconfined]).matchAll(HOST_AND_PORT)];
  return addresses.find(([, host = ""]) => isLocalHost(host))?.[0] ?? paths.find(mayHoldData);
}

/** The items as JSON, without the scenario file's own path, which may be under `/tmp`. */
function textOf(items: unknown): string {
  return JSON.stringify(items, (key, value: unknown) => (key === "dir" || key === "origin" ? undefined : value));
}

/** A file that exists already is probably a program. */
function mayHoldData(path: string): boolean {
  return !path.includes("/.cache/") && !(existsSync(path) && statSync(path).isFile());
}
