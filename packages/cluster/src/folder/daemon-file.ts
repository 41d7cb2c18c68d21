// `cluster.json` identifies the daemon.
import { join } from "node:path";
import { tokenHeader } from "@steppe/api-client";
import { dockerWith } from "../host/docker.ts";
import { readJson } from "../host/files.ts";
import { type Identity, identify, isRunning } from "../host/identity.ts";
import { request } from "../http/request.ts";

export const DAEMON_FILE = "cluster.json";

/** Written once the cluster is ready. */
export interface Daemon {
  readonly pid: number;
  /** The URL of the daemon's control API. */
  readonly url: string;
}

/** Undefined if `cluster.json` is missing, or was written by another program. */
export function readDaemon(folder: string): Daemon | undefined {
  const { pid = 0, url = "", ...others } = readJson<Daemon>(join(folder, DAEMON_FILE)) ?? {};
  const isDaemon = Number.isInteger(pid) && pid > 0 && /^http:\/\/127\.0\.0\.1:\d+$/.test(url);
  return isDaemon && Object.keys(others).length === 0 ? { pid, url } : undefined;
}

/** Whether the daemon serves its control API. Checks the process first: another cluster may have reused the port. */
export async function responds(
  { pid, url }: Daemon,
  state: { readonly holder: Identity | undefined; readonly token: string | undefined } | undefined,
): Promise<boolean> {
  if (!isRunning(state?.holder ?? identify(pid))) return false;
  const options = { headers: tokenHeader(state?.token), timeoutMs: 5_000 };
  const response = await request("GET", `${url}/v1/events`, undefined, options).catch(() => undefined);
  return response?.status === 200;
}

const REASONS = {
  absent: "start one with `steppe cluster up`",
  stopped: "it is stopped; resume it with `steppe cluster up`, or delete it with `steppe cluster down`",
  changing: "another command is starting or stopping it",
};

/** No cluster runs in that directory. */
export class NoCluster extends Error {
  readonly reason: keyof typeof REASONS;

  constructor(reason: keyof typeof REASONS = "absent") {
    super(`no cluster is running: ${REASONS[reason]}`);
    this.name = "NoCluster";
    this.reason = reason;
  }
}

/** The error's message. If no cluster runs but `deploy/compose.yaml` does, says why that does not count. */
export async function explainNoCluster(error: Error): Promise<string> {
  if (!(error instanceof NoCluster) || error.reason === "changing") return error.message;
  // A cluster's own containers have the same service names, but not Compose's hash.
  const labels = ["service=us-server-1", "config-hash"].map((it) => `--filter=label=com.docker.compose.${it}`);
  const format = '--format={{.Label "com.docker.compose.project"}}';
  const [project] = (await dockerWith({ timeoutMs: 3_000 }, "ps", ...labels, format).catch(() => "")).split("\n");
  if (!project) return error.message;
  const next =
    error.reason === "absent" ? "start a cluster with `steppe cluster up -docker`" : "run `steppe cluster up`";
  return `no cluster is running: the regions of the Compose project "${project}" were started by \`docker compose\`, so they lack the router and the control API that faults need. Stop them with \`docker compose -p ${project} down\`, and ${next}`;
}
