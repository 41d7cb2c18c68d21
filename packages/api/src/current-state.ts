// A write sees every write that was acknowledged before it, through any server.
//
// 1. The replica catches up with the log before the write's first check. That costs a round trip.
// 2. An optimistic write skips the round trip. It is checked against the replica's current state, and its command
//    carries that state's index. `apply` rejects the command, without recording its request ID, if anything that the
//    checks read has changed since that index.
// 3. Only a command that passes this test proves that the checks saw current state. If the command is rejected as
//    stale, or none is sent, nothing has taken effect, and the write starts again under rule 1.

import { type Call, SteppeError } from "@steppe/model";
import type { Writer } from "@steppe/server";
import { withReadIndex } from "@steppe/state";
import { type ApiRequest, type ApiResponse, tokenOf } from "./messages.ts";
import type { Unary } from "./method.ts";
import type { Region } from "./region.ts";

type Write<Request, Response> = Extract<Unary<Request, Response>, { kind: "write" }>;

export function onCurrentState<Request extends ApiRequest, Response extends ApiResponse>(
  here: Region,
  method: Write<Request, Response>,
  request: Request,
  call: Call,
  run: (here: Region, request: Request) => Promise<Response>,
): Promise<Response> {
  if (here.hasAllWrites()) return run(here, request);
  const afterCatchUp = async (it: Request) => {
    await (method.worksWithoutQuorum ? here.tryCatchUp() : here.catchUp(call.timeoutMs));
    return await run(here, it);
  };
  if (!mayBeOptimistic(here, request) || !method.isOptimistic?.(request, here.view)) return afterCatchUp(request);
  // Keep a copy for the retry, because handlers fill in defaults in place.
  const copy = method.requestType.encode(request).finish();
  return attempt(here, (region) => run(region, request)).then(
    (response) => response ?? afterCatchUp(method.requestType.decode(copy)),
  );
}

/**
 * With ACLs on, only an anonymous caller or a known ACL token may write optimistically, without first catching up with
 * the log. A workload's permissions also depend on its allocation, which the state machine does not check for changes.
 */
function mayBeOptimistic({ config, view }: Region, request: ApiRequest): boolean {
  const token = tokenOf(request);
  return !config.acl.enabled || token === "" || view.acl.tokenOfSecret.has(token);
}

/**
 * Tries the write without first catching up with the log. Undefined means retry: nothing took effect, and the state may
 * have been stale.
 */
async function attempt<Response>(
  here: Region,
  run: (here: Region) => Promise<Response>,
): Promise<Response | undefined> {
  const { index } = here.view;
  let isSent = false;
  const writer: Writer = {
    wallNs: here.writer.wallNs,
    write(options, call, kind) {
      const conditional = withReadIndex(kind, index);
      isSent = true;
      return here.writer.write(options, call, conditional);
    },
  };
  try {
    const response = await run({ ...here, writer });
    return isSent ? response : undefined;
  } catch (error) {
    if (error instanceof SteppeError && (!isSent || error.code === "stale-read")) return undefined;
    throw error;
  }
}
