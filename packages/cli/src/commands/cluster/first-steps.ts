// What `cluster up` prints last: where to look, and what to try first.
import { relative } from "node:path";
import { deployPath } from "@steppe/cluster";
import { shellQuote } from "@steppe/model/text";
import type { Status } from "./status.ts";

export function firstSteps(status: Status): string[] {
  const servers = status.regions.flatMap(({ name, parts }) => {
    const server = parts.find(({ role }) => role === "server");
    return server === undefined ? [] : { ...server, region: name };
  });
  const [first, second] = servers;
  if (first === undefined) return [];
  const token = status.token === undefined ? "" : ` -H "X-Nomad-Token: $NOMAD_TOKEN"`;
  const url = `${first.http}/v1/job/hello${second === undefined ? "" : `?region=${second.region}`}`;
  return [
    `Web UI  ${first.http}/ui/`,
    `gRPC    ${servers.map(({ region, rpc }) => `${region} ${rpc}`).join(", ")}${grpcConditions(status)}`,
    "",
    second === undefined ? "Run a job:" : `Run a job in region ${second.region}, through a server of ${first.region}:`,
    `  curl -X PUT${token} -d @${examplePath()} '${url}'`,
    "",
  ];
}

/** What a gRPC client needs besides the address. */
function grpcConditions({ containers, network, networkName, token }: Status): string {
  if (containers) return ` (mutual TLS, on the Docker network ${networkName})`;
  const conditions = [token !== undefined && "mutual TLS", network && "reachable with `steppe cluster exec`"];
  return conditions.some(Boolean) ? ` (${conditions.filter(Boolean).join(", ")})` : "";
}

function examplePath(): string {
  const absolute = deployPath("../examples/hello.json");
  const near = relative(process.cwd(), absolute);
  const path = near.startsWith("..") ? absolute : near;
  return /^[\w./@+-]+$/.test(path) ? path : shellQuote(path);
}
