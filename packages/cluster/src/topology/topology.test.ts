import { expect, test } from "vitest";
import { type ClusterOptions, checkOptions } from "./options.ts";
import { fixedPorts, planRegion, shapeWarning } from "./topology.ts";

const MISSING = { reason: "Install it." };
const nats = (version: string) => ({ path: "nats-server", version });

test("a shape that cannot be had is warned about", () => {
  expect(shapeWarning({ name: "us" }, MISSING)).toMatch(/no workers\. Install it\.$/);
  expect(shapeWarning({ name: "us", servers: 3, natsNodes: 3 }, MISSING)).toContain("servers (3) and NATS nodes (3)");
  expect(shapeWarning({ name: "us", workers: 2, natsNodes: 0 }, nats("2.11.0"))).toContain("workers (2) is ignored");
  expect(shapeWarning({ name: "us", natsNodes: 3 }, nats("2.9.10"))).toContain("2.10.23");
});

test("a shape that can be had is not", () => {
  expect(shapeWarning({ name: "us", servers: 1, natsNodes: 0 }, MISSING)).toBeUndefined();
  expect(shapeWarning({ name: "us", servers: 3 }, nats("2.9.10"))).toBeUndefined();
  expect(shapeWarning({ name: "us", natsNodes: 3 }, nats("2.10.23"))).toBeUndefined();
});

test("the HTTP port of every server is checked", () => {
  const ports = (...first: number[]) =>
    fixedPorts(first.map((httpPort, n) => planRegion({ name: `r${n}`, httpPort }, true)));
  expect(ports(4646, 0)).toEqual([4646, 4656]);
  expect(() => ports(4646, 4656)).toThrow("r0/server-2 and r1/server-1 would share");
  expect(() => ports(65_530)).toThrow("r0/server-2 would get HTTP port 65540");
});

test("unknown options are warned about", () => {
  const options = { server: 3, image: "x", regions: [{ name: "us", client: 1 }] };
  expect(checkOptions(options, ["image"])).toEqual([
    expect.stringContaining('"server" of the cluster'),
    expect.stringContaining('"client" of region us'),
  ]);
});

test.each<[object, string]>([
  [{ servers: 1.5 }, "whole number"],
  [{ regions: [{ name: "us", natsNodes: 2 }] }, "0, 1 or 3"],
  [{ regions: ["us", "us"] }, "two regions"],
  [{ regions: ["a/b"] }, "a region name must be"],
  [{ regions: "us" }, "must be a list"],
  [{ acl: { enabled: true } }, "true or false"],
])("%j is refused", (options, message) => {
  expect(() => checkOptions(options as ClusterOptions)).toThrow(message);
});
