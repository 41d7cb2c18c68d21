// What `cluster up` prints last: where to look, and what to try first.
import { relative } from "node:path";
import { installedPath } from "@steppe/cluster";
import { shellQuote } from "@steppe/model/text";
import type { Status } from "./status.ts";

export function firstSteps(status: Status): string[] {
  const servers = status.regions.flatMap(({ name, parts }) => {
    const server = parts.find(({ role }) => role === "server");
    return server === undefined ? [] : { ...server, region: name };
  });
  const [first, second] = servers;
  if (first === undefined) return [];
  return [
    `Web UI  ${first.http}/ui/`,
    `gRPC    ${servers.map(({ region, rpc }) => `${region} ${rpc}`).join(", ")}${grpcConditions(status)}`,
    "",
    ...firstRequest(first, second?.region, status.token),
  ];
}

function firstRequest(server: { http: string; region: string }, other?: string, token?: string): string[] {
  const job = installedPath("examples/hello.json");
  if (job === undefined) return [];
  const header = token === undefined ? "" : ` -H "X-Nomad-Token: $NOMAD_TOKEN"`;
  const url = `${server.http}/v1/job/hello${other === undefined ? "" : `?region=${other}`}`;
  return [
    other === undefined ? "Run a job:" : `Run a job in region ${other}, through a server of ${server.region}:`,
    `  curl -X PUT${header} -d @${asArgument(job)} '${url}'`,
    "",
  ];
}

/** What a gRPC client needs besides the address. */
function grpcConditions({ containers, network, networkName, token }: Status): string {
  if (containers) return ` (mutual TLS, on the Docker network ${networkName})`;
  const conditions = [token !== undefined && "mutual TLS", network && "reachable with `steppe cluster exec`"];
  return conditions.some(Boolean) ? ` (${conditions.filter(Boolean).join(", ")})` : "";
}

function asArgument(absolute: string): string {
  const near = relative(process.cwd(), absolute);
  const path = near.startsWith("..") ? absolute : near;
  return /^[\w./@+-]+$/.test(path) ? path : shellQuote(path);
}
