// Where a node's containers are, for `steppe cluster`, which has to find them when the agent is dead.
import { join } from "node:path";
import { readIfThere, writeAtomic } from "../../durable-files.ts";
import { LABELS } from "./container.ts";
import type { DockerOptions } from "./plugin-options.ts";

/** Call it before creating a container: a node without the record has none, and its engine is not asked. */
export function recordEngine(stateDir: string, nodeId: string, { endpoint, tls }: DockerOptions): void {
  const files = Object.entries(tls).map(([name, path]) => `--tls${name === "ca" ? "cacert" : name}=${path}`);
  const isTls = endpoint.startsWith("https:") || files.length > 0;
  const flags = [`--host=${endpoint.replace(/^https?:/, "tcp:")}`, ...(isTls ? ["--tlsverify", ...files] : [])];
  const path = join(stateDir, "docker-engine.json");
  const text = JSON.stringify({ label: `${LABELS.node}=${nodeId}`, flags });
  if (readIfThere(path) !== text) writeAtomic(path, text, { sync: false });
}
