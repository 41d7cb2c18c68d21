// Records which engine runs a node's containers, so that `steppe cluster` can find them after the agent has died.
import { join } from "node:path";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import { readIfThere } from "../../read-if-there.ts";
import { LABELS } from "./container.ts";
import type { DockerOptions } from "./plugin-options.ts";

/** Call before creating a container: a node without this record is assumed to have no containers. */
export function recordEngine(stateDir: string, nodeId: string, { endpoint, tls }: DockerOptions): void {
  const files = Object.entries(tls).map(([name, path]) => `--tls${name === "ca" ? "cacert" : name}=${path}`);
  const isTls = endpoint.startsWith("https:") || files.length > 0;
  const flags = [`--host=${endpoint.replace(/^https?:/, "tcp:")}`, ...(isTls ? ["--tlsverify", ...files] : [])];
  const path = join(stateDir, "docker-engine.json");
  const text = JSON.stringify({ label: `${LABELS.node}=${nodeId}`, flags });
  if (readIfThere(path) !== text) writeAtomic(path, text, { mkdir: true });
}
