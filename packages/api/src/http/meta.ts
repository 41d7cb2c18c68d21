import { MILLISECOND } from "@steppe/model";
import type { QueryMeta } from "@steppe/proto";
import { shownToken } from "./paging-token.ts";
import { type FieldShapes, STRINGS } from "./shape.ts";

/** The headers that `metaHeaders` always gives. */
export const READ_HEADERS: readonly string[] = ["X-Nomad-Index", "X-Nomad-LastContact", "X-Nomad-KnownLeader"];

/** The response headers that carry a read's metadata. The usual names are in lower case, which saves fastify a copy. */
export function metaHeaders({
  Index,
  LastContact,
  KnownLeader,
  NextToken,
  Regions,
}: QueryMeta): Record<string, string> {
  const headers: Record<string, string> = {
    "x-nomad-index": String(Index),
    "x-nomad-lastcontact": String(Math.floor(LastContact / MILLISECOND)),
    "x-nomad-knownleader": String(KnownLeader),
  };
  if (NextToken !== "") headers["X-Nomad-NextToken"] = headerText(shownToken(NextToken));
  if (Regions === undefined) return headers;
  if (Regions.Copied.length > 0) headers["Steppe-Copied-Regions"] = headerText(Regions.Copied.join(", "));
  return { ...headers, ...missingHeader(Regions.Missing.map(({ Region }) => Region)) };
}

/** The header that names the regions missing from a multi-region response. Omitted if none are missing. */
export function missingHeader(regions: readonly string[]): Record<string, string> {
  return regions.length === 0 ? {} : { "Steppe-Missing-Regions": headerText(regions.join(", ")) };
}

/** Encodes a header value as UTF-8. Node writes headers as Latin-1, with one byte per character. */
function headerText(text: string): string {
  return Buffer.from(text).toString("latin1");
}

/** The fields that `metaFields` writes. */
export const META_FIELDS: FieldShapes = {
  Index: ["int64", "The index to pass to a blocking query, as in the X-Nomad-Index header."],
  LastContact: ["int64", "The age of the state that answered. The X-Nomad-LastContact header has it in milliseconds."],
  KnownLeader: ["bool", "Whether the server knows a leader."],
  NextToken: ["string", "The start of the next page; empty on the last page."],
  "MissingRegions?": [{ list: "MissingRegion" }, "With `region=*`: the regions that did not answer."],
  "CopiedRegions?": [STRINGS, "The regions that a read replica answered for."],
};

/** Read metadata as JSON fields without the braces. Unlike the header, `LastContact` is in nanoseconds here. */
export function metaFields(meta: QueryMeta | undefined): string {
  const { Index = 0, LastContact = 0, KnownLeader = false, NextToken = "" } = meta ?? {};
  const regions = meta?.Regions && { MissingRegions: meta.Regions.Missing, CopiedRegions: meta.Regions.Copied };
  return JSON.stringify({ Index, LastContact, KnownLeader, NextToken: shownToken(NextToken), ...regions }).slice(1, -1);
}
