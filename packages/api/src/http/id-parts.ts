import type { HttpRequest } from "./exchange.ts";

/**
 * The parts of an ID that names several things, such as `SERVICE/REGISTRATION`. An encoded slash belongs to its part,
 * unless the whole ID is encoded, as clients that are generated from the OpenAPI document send it.
 */
export function idParts({ id, idSegments }: HttpRequest): readonly string[] {
  return idSegments.length > 1 ? idSegments : id.split("/");
}
