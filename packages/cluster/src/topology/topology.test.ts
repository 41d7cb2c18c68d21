import { expect, test } from "vitest";
import { type ClusterOptions, checkOptions } from "./options.ts";
import { type Platform, planTopology } from "./topology.ts";

const MISSING = { withoutNats: "Install it." };
const plan = (options: ClusterOptions, platform?: Platform) => planTopology({ regions: ["us"], ...options }, platform);

test.each<[ClusterOptions, Platform, number[]]>([
  [{}, {}, [1, 2, 0, 1]],
  [{ servers: 3, natsNodes: 3 }, {}, [3, 3, 0, 1]],
  [{ servers: 1, natsNodes: 0 }, MISSING, [0, 1, 0, 1]],
  [{ servers: 3, regions: [{ name: "us", servers: undefined, clients: 0 }] }, {}, [1, 3, 0, 0]],
  [{}, { docker: true }, [1, 2, 1, 1]],
  [{ servers: 3, natsNodes: 3 }, { docker: true }, [3, 3, 2, 2]],
  [{ servers: 5, workers: 0, clients: 4 }, { docker: true }, [1, 5, 0, 4]],
  [{ natsNodes: 0 }, { docker: true }, [0, 1, 0, 1]],
])("%j on %j gives a region %j NATS nodes, servers, workers and nodes", (options, platform, counts) => {
  const { regions, warnings } = plan(options, platform);
  const count = (role: string) => regions[0]?.processes.filter((it) => it.role === role).length;
  expect(["nats", "server", "worker", "client"].map(count)).toEqual(counts);
  expect(regions[0]?.schedules).toBe(counts[2] === 0);
  expect(warnings).toEqual([]);
});

test.each<[ClusterOptions, Platform, RegExp]>([
  [{}, MISSING, /no workers\. Install it\.$/],
  [{ servers: 3, natsNodes: 3 }, MISSING, /servers \(3\) and NATS nodes \(3\)/],
  [{ workers: 2, natsNodes: 0 }, {}, /workers \(2\) is ignored\.$/],
  [{ servers: 3, natsNodes: 0 }, { docker: true }, /servers \(3\) is ignored\.$/],
])("%j on %j warns that the region has no NATS", (options, platform, warning) => {
  expect(plan(options, platform).warnings).toEqual([expect.stringMatching(warning)]);
});

test("servers get HTTP ports 10 apart, and a duplicate or out-of-range port is rejected", () => {
  const ports = (...first: number[]) =>
    plan({ regions: first.map((httpPort, n) => ({ name: `r${n}`, httpPort })) })
      .regions.flatMap(({ processes }) => processes.map(({ httpPort }) => httpPort))
      .filter(Boolean);
  expect(ports(4646, 0)).toEqual([4646, 4656]);
  expect(() => ports(4646, 4656)).toThrow("r0/server-2 and r1/server-1 would share");
  expect(() => ports(65_530)).toThrow("r0/server-2 would get HTTP port 65540");
});

test.each<[object, string]>([
  [{ acls: true }, 'unknown option "acls" of the cluster'],
  [{ regions: [{ name: "us", client: 1 }] }, 'unknown option "client" of region us'],
  [{ servers: 1.5 }, "whole number"],
  [{ regions: [{ name: "us", natsNodes: 2 }] }, "0, 1 or 3"],
  [{ regions: ["us", "us"] }, "two regions"],
  [{ regions: ["a/b"] }, "a region name must be"],
  [{ regions: "us" }, "must be a list"],
  [{ acl: { enabled: true } }, "true or false"],
])("%j is rejected", (options, message) => {
  expect(() => checkOptions(options as ClusterOptions)).toThrow(message);
});
