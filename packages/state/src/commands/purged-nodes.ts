// An operator's purge is remembered until the node is admitted again, or the node's agent would undo the purge with its
// next heartbeat. Garbage collection leaves no such record.
import type { RegisterNode } from "@steppe/proto";
import type { StateView } from "../view.ts";

/** Why a registration is refused, if its node was purged and needs a newer introduction token than it has. */
export function whyKeptOut(view: StateView, { Node, IntroducedIndex }: RegisterNode): string | undefined {
  const purged = view.purgedNodes.get(Node?.ID ?? "");
  if (purged === undefined || IntroducedIndex === undefined || IntroducedIndex >= purged.Index) return undefined;
  const pool = Node?.NodePool || "default";
  return (
    `this node was purged. To admit it again, create a token with \`steppe node intro create -node-pool ${pool}\`, ` +
    "and save it as client/intro_token.jwt in the node agent's data directory"
  );
}
