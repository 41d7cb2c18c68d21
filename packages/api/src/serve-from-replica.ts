import { Access } from "@steppe/access";
import type { ReplicaRead } from "@steppe/federation";
import type { HeapGuard, Reader } from "@steppe/server";
import { ListCall, ReadCall } from "./calls.ts";
import { guardReader } from "./guarded-reader.ts";
import { METHODS } from "./methods.ts";
/**
 * Runs a read on the local read replica of another region, and encodes the response. Undefined unless the method
 * declares `fromReplica`.
 */
export async function serveFromReplica(
  reader: Reader,
  { region, method: name, request, rights, timeoutMs }: ReplicaRead,
  signal: AbortSignal,
  heap?: HeapGuard,
): Promise<Uint8Array | undefined> {
  const method = METHODS.get(name);
  if (method === undefined || !("fromReplica" in method && method.fromReplica)) return undefined;
  const access = rights && new Access(rights.isManagement, rights.rules);
  if (access !== undefined) method.access(access, request, reader.view);
  const given = [guardReader(reader, heap), request, { signal, timeoutMs }, access] as const;
  const response = await (method.kind === "list"
    ? method.handle(request, new ListCall(method, ...given))
    : method.handle(request, new ReadCall(...given)));
  const Meta = response.Meta && { ...response.Meta, Regions: { OfRows: [], Missing: [], Copied: [region] } };
  return method.responseType.encode({ ...response, Meta }).finish();
}
