// What servers and node agents agree on about the calls that a node must run only once.
import { SteppeError } from "../errors.ts";

/** These stream the input and output of a command, so they cannot continue on another connection. */
const SESSIONS: ReadonlySet<string> = new Set(["alloc.exec", "alloc.action"]);
const WITH_EFFECT: ReadonlySet<string> = new Set([
  ...SESSIONS,
  "alloc.restart",
  "alloc.signal",
  "alloc.gc",
  "node.gc",
  "node.set-metadata",
  "volume.create",
  "volume.register",
  "volume.delete",
]);

/** Whether a method of the node API changes something. All others only read. */
export function hasEffectOnNode(method: string): boolean {
  return WITH_EFFECT.has(method);
}

export function isNodeSession(method: string): boolean {
  return SESSIONS.has(method);
}

/** For a call with an effect whose answer is lost. The texts fit into a websocket's close reason. */
export function nodeOutcomeUnknown(method: string, cause?: unknown): SteppeError {
  const text = isNodeSession(method)
    ? "Lost the connection to the node: the command may have run, in whole or in part, and is not started again"
    : "No response from the node: the request may or may not have taken effect";
  return new SteppeError("outcome-unknown", text, { cause });
}
