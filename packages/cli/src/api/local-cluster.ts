// Advice for a command that cannot connect because an injected fault has taken down its server in the local test
// cluster (`steppe cluster`).
import { tokenHeader } from "@steppe/api-client";
import { type ClusterStatus, defaultFolder, readState, request } from "@steppe/cluster";

const TIMEOUT_MS = 5_000;

/**
 * How to restart the process at `port`, or use another server. Undefined unless the port belongs to a process of the
 * cluster in the default directory, and that process is not running.
 */
export async function adviceForPort(port: number): Promise<string | undefined> {
  const state = readState(defaultFolder());
  if (state?.holder === undefined) return undefined;
  const url = `http://127.0.0.1:${state.controlsPort}/v1/cluster?leaders=false`;
  const options = { headers: tokenHeader(state.token), timeoutMs: TIMEOUT_MS };
  return adviceIn((await request<ClusterStatus>("GET", url, undefined, options)).body, port);
}

export function adviceIn({ regions }: Pick<ClusterStatus, "regions">, port: number): string | undefined {
  const region = regions.find(({ parts }) => parts.some(({ http }) => http.endsWith(`:${port}`)));
  const own = region?.parts.find(({ http }) => http.endsWith(`:${port}`));
  if (region === undefined || own === undefined || own.state === "running") return undefined;
  const name = region.parts.every(({ state }) => state === own.state) ? region.name : own.id;
  const other = [region, ...regions]
    .flatMap(({ parts }) => parts)
    .find((it) => it.role === "server" && it.state === "running");
  return [
    `${name} of the local cluster is ${own.state}. \`steppe cluster restart ${name}\` brings it back.`,
    ...(other === undefined ? [] : [`To use ${other.id} meanwhile: export NOMAD_ADDR=${other.http}`]),
  ].join("\n");
}
