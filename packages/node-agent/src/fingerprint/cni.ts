// Fingerprints a node's CNI plugins and networks.
import { execFile } from "node:child_process";
import { NetworkResource, type Node } from "@steppe/proto";
import type { CniNetworks } from "../networks/cni-networks.ts";

const VERSION_TIMEOUT_MS = 3_000;

/** Adds the plugins' versions to the node's attributes, and the `cni/NAME` modes to its networks. */
export async function fingerprintCni(node: Node, cni: CniNetworks): Promise<void> {
  const versions = await Promise.all(
    cni.programs().map(async ([name, path]) => [`plugins.cni.version.${name}`, await versionOf(path)] as const),
  );
  node.Attributes = { ...node.Attributes, ...Object.fromEntries(versions) };
  node.NodeResources?.Networks.push(...cni.modes.map((Mode) => NetworkResource.create({ Mode })));
}

/** Run without arguments, a plugin prints its version, as in `CNI bridge plugin v1.1.1`. */
function versionOf(path: string): Promise<string> {
  return new Promise<string>((resolve) => {
    execFile(path, { env: {}, timeout: VERSION_TIMEOUT_MS }, (_, stdout, stderr) => resolve(stdout + stderr));
  }).then(
    (output) => /\bv(\d+\.\d+\.\d+\S*)/.exec(output)?.[1] ?? "unknown",
    // Node throws some failures, such as ENOMEM, instead of calling back.
    () => "unknown",
  );
}
