import { expect, test } from "vitest";
import { clusterConfig } from "../../topology/agent-config.ts";
import { configFiles } from "./config-files.ts";
import { processArguments } from "./create-arguments.ts";
import { type ContainerOptions, type ContainerPlan, linkAddresses, planContainers } from "./plan.ts";
import { Project } from "./project.ts";
import { fixedAddress, isContainerAddress, upperHalf } from "./subnet.ts";

function planned(options: ContainerOptions, id: string, env: NodeJS.ProcessEnv = {}) {
  const { plan } = planContainers(options, env);
  const container = plan.parts.find((it) => it.id === id) as ContainerPlan;
  const processes = plan.parts.map((it) => ({ ...it, rpc: linkAddresses(it)[0] ?? "" }));
  const peers = {
    processes,
    schedules: false,
    token: plan.acl ? "the-token" : undefined,
    controls: "http://127.0.0.1:1",
  };
  const files = configFiles(container, plan, clusterConfig(container, peers), "steppe-1");
  const args = processArguments(
    container,
    { plan, project: new Project("/folder"), subnet: "10.1.0.0/24", serviceAddresses: [] },
    plan.image,
  );
  return { container, args, common: files["common.hcl"], config: JSON.parse(files["agent.json"] ?? "{}") };
}

test.each<[ContainerOptions, string]>([
  [{ regions: ["a b"] }, "letters, digits and dashes"],
  [{ regions: ["eu", "EU"] }, "only in case"],
  [{ regions: [] }, "at least one region"],
  [{ regions: [{ name: "us", httpPort: 65_530 }] }, "us/server-2 would get HTTP port 65540"],
  [{ servers: 0 }, "at least one server"],
  [{ diskSizeMb: 0 }, "16 MB or more"],
  [{ image: "--privileged" }, "image must be a name"],
  [{ config: () => ({ data_dir: "/elsewhere" }) }, "data_dir cannot be changed"],
])("%j is rejected: %s", (options, message) => {
  expect(() => planContainers(options, {})).toThrow(message);
});

test("the API is published beyond loopback only with access control, or insecure", () => {
  const publish = (options: ContainerOptions) => planContainers(options, { STEPPE_PUBLISH: "0.0.0.0" }).plan.publish;
  expect(() => publish({})).toThrow("us/server-1: 0.0.0.0 is not a loopback address");
  expect([publish({ acl: true }), publish({ config: () => ({ insecure: true }) })]).toEqual(["0.0.0.0", "0.0.0.0"]);
});

test("ports, configuration, environment and controls reach the container", () => {
  const options = {
    regions: [{ name: "us", httpPort: 7000 }],
    config: () => ({ server: { heartbeat_grace: "3s" } }),
    env: () => ({ GREETING: "a b" }),
  };
  const { container, config, args } = planned(options, "us/server-2");
  expect(container.httpPort).toBe(7010);
  expect(config).toMatchObject({
    server: { heartbeat_grace: "3s", join: ["us-server:7004", "us-server:7006"] },
    ui: { controls: "http://127.0.0.1:1" },
    limits: { http_max_conns_per_client: 0 },
  });
  expect(args).toContain("--env=GREETING=a b");
});

test("a node agent's configuration omits the management token", () => {
  expect(planned({ acl: true }, "eu/server-1").config.acl.replication_token).toBe("the-token");
  expect(planned({ acl: true }, "eu/client-1").config.acl).toEqual({ enabled: true });
});

test("TLS is on unless it is turned off", () => {
  expect(planned({}, "us/server-1").common).toContain("tls {");
  expect(planned({ tls: false }, "us/server-1").common).not.toContain("tls {");
  expect(planned({}, "us/nats-1", { STEPPE_TLS: "off" }).args).toContain("--env=STEPPE_TLS=off");
});

test("a custom image runs its own code, and the default image runs this installation's code", () => {
  expect(planned({}, "us/server-1").args.join()).toContain("target=/app/dist");
  expect(planned({}, "us/server-1", { STEPPE_IMAGE: "steppe:old" }).args.join()).not.toContain("target=/app/dist");
});

test("fixed addresses avoid the gateway and the range that Docker assigns", () => {
  expect(upperHalf("192.168.16.0/20")).toBe("192.168.24.0/21");
  expect(fixedAddress("10.1.0.0/24", 125)).toBe("10.1.0.127");
  expect(() => fixedAddress("10.1.0.0/24", 126)).toThrow("too small");
  const hosts = ["10.1.0.1", "10.1.0.2", "10.1.1.2", "localhost"];
  expect(hosts.filter((host) => isContainerAddress("10.1.0.0/24", host))).toEqual(["10.1.0.2"]);
});
