import { Claims, Node, TaskGroup } from "@steppe/proto";
import { expect, test } from "vitest";
import { assignedTo, jobOf } from "../testing/fixtures.ts";
import { networkRequest } from "./group-network.ts";

test("a group network omits the ports that a container publishes in its own network", () => {
  const job = jobOf([]);
  const ports = ["web", "dns"].map((Label, i) => ({ Label, Value: 8000 + i, To: 80 }));
  const group = TaskGroup.create({
    Networks: [{ Mode: "bridge", ReservedPorts: ports }],
    Tasks: [
      { Name: "a", Config: { network_mode: "bridge", ports: ["dns"] } },
      { Name: "b", Config: { ports: ["web"] } },
    ],
  });
  const request = networkRequest(group, assignedTo(job, 0, { Claims: Claims.create({}) }), Node.create({}), {});
  expect(request.ports.map(({ label }) => label)).toEqual(["web"]);
});
