// Serves `region=*`: asks every region, and merges the responses as the `merged` field of the API method declares.
import { type Ask, askRegions, listAllRegions, metaOf, type RegionsAsked } from "@steppe/federation";
import { type Call, SteppeError } from "@steppe/model";
import { QueryOptions } from "@steppe/proto";
import { orderOf } from "./lists/paging.ts";
import { type ApiRequest, type ApiResponse, destinationOf, type RowOf } from "./messages.ts";
import type { Unary } from "./method.ts";

/** A forwarded request is never fanned out: it must name a single region. */
export function isForAllRegions(request: ApiRequest): boolean {
  const { region, forwarded } = destinationOf(request);
  return region === "*" && !forwarded;
}

export async function readAllRegions<Request extends ApiRequest, Response extends ApiResponse>(
  regions: RegionsAsked,
  method: Unary<Request, Response>,
  request: Request,
  call: Call,
  ask: Ask<Response>,
): Promise<Response> {
  const query = request.Query ?? QueryOptions.create();
  if (method.kind === "list" && method.merged) {
    const rowsOf = (answer: Response) => answer[method.rows] as RowOf<Response>[];
    const { rows, Meta } = await listAllRegions(regions, query, call, ask, {
      rowsOf,
      ...orderOf(method.paging, query),
    });
    return { ...method.responseType.create(), [method.rows]: rows, Meta };
  }
  if (method.kind !== "read" || !method.merged) return refuseAllRegions();
  const found = await askRegions(regions, query, call, ask);
  return { ...method.responseType.create(), ...method.merged(found.responses, request), Meta: metaOf(found) };
}

export function refuseAllRegions(): never {
  throw new SteppeError(
    "invalid",
    'region "*" is valid only for lists, search and events; specify one region for this request',
  );
}
