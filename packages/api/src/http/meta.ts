import { MILLISECOND } from "@steppe/model";
import type { QueryMeta } from "@steppe/proto";
import { shownToken } from "./paging-token.ts";

/** The headers of a read. */
export function metaHeaders({
  Index,
  LastContact,
  KnownLeader,
  NextToken,
  Regions,
}: QueryMeta): Record<string, string> {
  const headers: Record<string, string> = {
    "X-Nomad-Index": String(Index),
    "X-Nomad-LastContact": String(Math.floor(LastContact / MILLISECOND)),
    "X-Nomad-KnownLeader": String(KnownLeader),
  };
  if (NextToken !== "") headers["X-Nomad-NextToken"] = headerText(shownToken(NextToken));
  if (Regions === undefined) return headers;
  if (Regions.Copied.length > 0) headers["Steppe-Copied-Regions"] = headerText(Regions.Copied.join(", "));
  return { ...headers, ...missingHeader(Regions.Missing.map(({ Region }) => Region)) };
}

/** Names the regions whose part an answer of all regions lacks, if there are any. */
export function missingHeader(regions: readonly string[]): Record<string, string> {
  return regions.length === 0 ? {} : { "Steppe-Missing-Regions": headerText(regions.join(", ")) };
}

/** Letters of any script are bytes of UTF-8 on the wire, and Node takes a character for each byte. */
function headerText(text: string): string {
  return Buffer.from(text).toString("latin1");
}

/** As fields of a body's object, without the braces. There the API tells the contact in nanoseconds. */
export function metaFields(meta: QueryMeta | undefined): string {
  const { Index = 0, LastContact = 0, KnownLeader = false, NextToken = "" } = meta ?? {};
  const regions = meta?.Regions && { MissingRegions: meta.Regions.Missing, CopiedRegions: meta.Regions.Copied };
  return JSON.stringify({ Index, LastContact, KnownLeader, NextToken: shownToken(NextToken), ...regions }).slice(1, -1);
}
