import { expect, test } from "vitest";
import { filesOf } from "./config-files.ts";
import { partArguments } from "./create-arguments.ts";
import { stateOf } from "./part-state.ts";
import { type ContainerOptions, type PartPlan, planCluster } from "./plan.ts";
import { Project } from "./project.ts";
import { fixedAddress, isContainerAddress, upperHalf } from "./subnet.ts";

function planned(options: ContainerOptions, id: string, env: NodeJS.ProcessEnv = {}) {
  const { plan } = planCluster(options, env);
  const part = plan.parts.find((it) => it.id === id) as PartPlan;
  const files = filesOf(part, plan, { token: "the-token", controls: "http://127.0.0.1:1" });
  const args = partArguments(part, { plan, project: new Project("/folder"), subnet: "10.1.0.0/24" }, plan.image);
  return { part, args, common: files["common.hcl"], config: JSON.parse(files["agent.json"] ?? "{}") };
}

test.each<[ContainerOptions, number[]]>([
  [{}, [1, 2, 1, 1]],
  [{ servers: 3, natsNodes: 3 }, [3, 3, 2, 2]],
  [{ servers: 5, workers: 0, clients: 4 }, [1, 5, 0, 4]],
  [{ natsNodes: 0 }, [0, 1, 0, 1]],
])("%j gives a region %j NATS nodes, servers, workers and nodes", (options, counts) => {
  const { plan, warnings } = planCluster({ ...options, regions: ["north"] }, {});
  const count = (role: string) => plan.parts.filter((part) => part.role === role).length;
  expect(["nats", "server", "worker", "client"].map(count)).toEqual(counts);
  expect(warnings).toEqual([]);
});

test("servers that cannot be had without NATS are warned of", () => {
  expect(planCluster({ regions: ["us"], natsNodes: 0, servers: 3 }, {}).warnings).toHaveLength(1);
});

test.each<[ContainerOptions, string]>([
  [{ regions: ["a b"] }, "letters, digits and dashes"],
  [{ regions: ["eu", "EU"] }, "only in case"],
  [{ regions: [] }, "at least one region"],
  [{ regions: [{ name: "us", httpPort: 65_530 }] }, "us/server-2 would get HTTP port 65540"],
  [{ servers: 0 }, "at least one server"],
  [{ diskSizeMb: 0 }, "16 MB or more"],
  [{ image: "--privileged" }, "image must be a name"],
  [{ config: () => ({ data_dir: "/elsewhere" }) }, "data_dir cannot be changed"],
])("%j is refused: %s", (options, message) => {
  expect(() => planCluster(options, {})).toThrow(message);
});

test("ports, configuration, environment and controls reach the part", () => {
  const options = {
    regions: [{ name: "us", httpPort: 7000 }],
    config: () => ({ server: { heartbeat_grace: "3s" } }),
    env: () => ({ GREETING: "a b" }),
  };
  const { part, config, args } = planned(options, "us/server-2");
  expect(part.httpPort).toBe(7010);
  expect(config).toMatchObject({
    server: { heartbeat_grace: "3s", join: ["us-server:7004", "us-server:7006"] },
    ui: { controls: "http://127.0.0.1:1" },
    limits: { http_max_conns_per_client: 0 },
  });
  expect(args).toContain("--env=GREETING=a b");
});

test("a node is not told the management token", () => {
  expect(planned({ acl: true }, "eu/server-1").config.acl.replication_token).toBe("the-token");
  expect(planned({ acl: true }, "eu/client-1").config.acl).toEqual({ enabled: true });
});

test("TLS is on unless it is turned off", () => {
  expect(planned({}, "us/server-1").common).toContain("tls {");
  expect(planned({ tls: false }, "us/server-1").common).not.toContain("tls {");
  expect(planned({}, "us/nats-1", { STEPPE_TLS: "off" }).args).toContain("--env=STEPPE_TLS=off");
});

test("a chosen image runs its own code, and the default image this installation's", () => {
  expect(planned({}, "us/server-1").args.join()).toContain("target=/app/dist");
  expect(planned({}, "us/server-1", { STEPPE_IMAGE: "steppe:old" }).args.join()).not.toContain("target=/app/dist");
});

test("fixed addresses stay clear of the gateway and of those that the engine assigns", () => {
  expect(upperHalf("192.168.16.0/20")).toBe("192.168.24.0/21");
  expect(fixedAddress("10.1.0.0/24", 125)).toBe("10.1.0.127");
  expect(() => fixedAddress("10.1.0.0/24", 126)).toThrow("too small");
  const hosts = ["10.1.0.1", "10.1.0.2", "10.1.1.2", "localhost"];
  expect(hosts.filter((host) => isContainerAddress("10.1.0.0/24", host))).toEqual(["10.1.0.2"]);
});

test.each([
  ["running", "exited", 0, "stopped"],
  ["running", "exited", 1, "failed"],
  ["running", "removed", -1, "failed"],
  ["running", "paused", 0, "paused"],
  ["crashed", "exited", 137, "crashed"],
  ["crashed", "running", 0, "running"],
] as const)("a part that should be %s, whose container is %s with %i, is %s", (intended, status, exitCode, state) => {
  expect(stateOf(intended, { status, exitCode })).toBe(state);
});
