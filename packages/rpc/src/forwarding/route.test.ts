import { describe, expect, it } from "vitest";
import type { RegionServer } from "../members/directory.ts";
import { type RegionView, routeRequest } from "./route.ts";

const live = (name: string): RegionServer => ({ name, address: `${name}:4647`, alive: true });
const suspect = (name: string): RegionServer => ({ ...live(name), alive: false });

function view(servers: Record<string, RegionServer[]>): RegionView {
  return { knows: (region) => region in servers, servers: (region) => servers[region] ?? [] };
}

const cases: {
  name: string;
  region: string;
  forwarded?: boolean;
  self?: string;
  known?: Record<string, RegionServer[]>;
  expected: string;
}[] = [
  { name: "a request without a region is local", region: "", expected: "local" },
  { name: "a request for this region is local", region: "us", expected: "local" },
  { name: "a forwarded request for this region is local", region: "us", forwarded: true, expected: "local" },
  { name: "a request for a live region is forwarded", region: "eu", known: { eu: [live("a")] }, expected: "eu: a" },
  {
    name: "a suspect server is tried last",
    region: "eu",
    known: { eu: [live("a"), suspect("b")] },
    expected: "eu: a b",
  },
  { name: "a region with only suspects is refused", region: "eu", known: { eu: [suspect("b")] }, expected: "refuse" },
  {
    name: "a server from before 0.5.0 is not called",
    region: "eu",
    known: {
      eu: [
        { ...live("a"), release: "0.4.0" },
        { ...live("b"), release: "0.5.0" },
        { ...live("c"), release: "0.10.0" },
      ],
    },
    expected: "eu: b c",
  },
  { name: "a region without servers is refused", region: "eu", known: { eu: [] }, expected: "refuse" },
  { name: "an unknown region is refused", region: "mars", expected: "refuse" },
  {
    name: "a forwarded request is not forwarded again",
    region: "eu",
    forwarded: true,
    known: { eu: [live("a")] },
    expected: "refuse",
  },
  { name: "global is local if no region has that name", region: "global", expected: "local" },
  { name: "an unknown global is local even when forwarded", region: "global", forwarded: true, expected: "local" },
  {
    name: "global is forwarded if a region has that name",
    region: "global",
    known: { global: [live("g")] },
    expected: "global: g",
  },
  {
    name: "global is refused if the region of that name is down",
    region: "global",
    known: { global: [] },
    expected: "refuse",
  },
  { name: "global is local in the region named global", region: "global", self: "global", expected: "local" },
];

describe("route", () => {
  it("a region from before 0.5.0 is unreachable, and the error names its release", () => {
    const known = view({ eu: [{ ...live("a"), release: "0.4.0" }] });
    const message = 'No path to region: region "eu" runs Steppe 0.4.0, and this release works only with 0.5.0 or later';
    expect(routeRequest({ region: "eu", forwarded: false }, { region: "us" }, known)).toMatchObject({
      error: { code: "no-path-to-region", message },
    });
  });

  it.each(cases)("$name", ({ region, forwarded = false, self = "us", known = {}, expected }) => {
    const route = routeRequest({ region, forwarded }, { region: self }, view(known));

    const seen =
      route.kind === "forward" ? `${route.region}: ${route.servers.map((it) => it.name).join(" ")}` : route.kind;
    expect(seen).toBe(expected);
    if (route.kind === "refuse") {
      expect(route.error).toMatchObject({ code: "no-path-to-region", message: "No path to region" });
    }
  });
});
