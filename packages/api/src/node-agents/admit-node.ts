// Which nodes may register. A known node authenticates with its secret. A new one may need an introduction token. With
// access control, a purged one needs a token that was created after its purge.
import { type Logger, quote, SteppeError } from "@steppe/model";
import { whyTooOld } from "@steppe/model/version";
import type { Node, RegisterNode } from "@steppe/proto";
import type { Identities, IntroductionConfig } from "@steppe/server";
import { logSupports, type StateView, whyKeptOut } from "@steppe/state";

export interface AdmissionDeps {
  /** Undefined: the region has no keyring. */
  readonly identities: Identities | undefined;
  /** How to treat a new node that has no introduction token. */
  readonly enforcement: IntroductionConfig["enforcement"];
  readonly hasAcl: boolean;
  readonly logger: Logger;
}

/** Resolves with the command that registers the node. Only a purged node is rejected with `unauthenticated`. */
export async function admitNode(
  deps: AdmissionDeps,
  view: StateView,
  Node: Node,
  token: string,
): Promise<RegisterNode> {
  const { identities, enforcement, hasAcl, logger } = deps;
  const tooOld = whyTooOld(`node ${quote(Node.Name)}`, Node.Attributes["steppe.version"]);
  if (tooOld !== undefined) throw new SteppeError("refused", tooOld);
  const introduced = async () => {
    if (identities === undefined) throw new SteppeError("refused", "this region has no keyring");
    return await identities.checkIntroduction(token, { name: Node.Name, pool: Node.NodePool || "default" });
  };
  if (hasAcl && view.purgedNodes.has(Node.ID)) {
    const command = { Node, IntroducedIndex: await introduced().catch(() => 0) };
    // `apply` would refuse it too, but each of the agent's attempts would then cost a log entry.
    const why = whyKeptOut(view, command);
    if (why !== undefined) throw new SteppeError("unauthenticated", why);
    return command;
  }
  if (enforcement !== "none" && view.nodes.get(Node.ID) === undefined) {
    await introduced().catch((error: unknown) => {
      // An invalid token is always rejected; a missing token only under strict enforcement.
      if (enforcement === "strict" || token !== "") throw error;
      logger.warn({ node: Node.Name }, "new node registered without an introduction token");
    });
  }
  // With 0, `apply` refuses the node if a purge reaches the log first.
  return { Node, IntroducedIndex: hasAcl && logSupports(view.logVersion, "purgedNodes") ? 0 : undefined };
}
