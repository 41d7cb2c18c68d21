import type { Call, RegionServices } from "@steppe/model";
import { type OwedWrite, QueuedWrite, WriteOptions } from "@steppe/proto";
import type { StateView } from "@steppe/state";
/** Has the other region do what was kept for it. See `WriteSender.send`. */
export async function sendWrite(
  { Queued, RequestID, Fingerprint, AccessorID, Request }: OwedWrite,
  route: (region: string) => Pick<RegionServices, "federation">,
  view: StateView,
  call: Call,
): Promise<void> {
  const { Region, Namespace, Method, Expires: WaitUntil } = Queued ?? QueuedWrite.create();
  const Write = { ...WriteOptions.create(), Region, Namespace, RequestID, Fingerprint, WaitUntil };
  // Of a token that is gone, the accessor ID: it is no secret, so the write is refused, and not done as anybody's.
  const CallerToken = view.acl.tokens.get(AccessorID)?.SecretID ?? AccessorID;
  await route(Region).federation.takeQueuedWrite({ Write, Method, Request, CallerToken }, call);
}
