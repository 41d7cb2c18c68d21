import { Claims, NetworkResource, Node, Port, Service, ServiceCheck, type TaskGroup } from "@steppe/proto";
import { expect, test } from "vitest";
import { servicesIn } from "../checks/check-plan.ts";
import { assignedTo, jobOf } from "../testing/fixtures.ts";
import { consulService } from "./offered-services.ts";

test("a Consul check targets the host's address, or the allocation's with address_mode alloc", () => {
  const check = (AddressMode: string) => ServiceCheck.create({ Name: AddressMode, Type: "tcp", AddressMode });
  const Services = [Service.create({ Name: "web", PortLabel: "http", Checks: [check("host"), check("alloc")] })];
  const Networks = [NetworkResource.create({ Mode: "bridge", DynamicPorts: [Port.create({ Label: "http", To: 80 })] })];
  const job = jobOf([], {}, { Services, Networks });
  const allocation = assignedTo(job, 0, { Claims: Claims.create({ Ports: [25_000], HostIPs: ["10.0.0.1"] }) });
  const [placed] = servicesIn(job.TaskGroups[0] as TaskGroup, allocation, Node.create({ ID: "n" }), () => ({}));
  const asked = (address: string) =>
    placed && consulService(placed, { allocId: "a", group: "web", isCanary: false, address }).Checks;
  expect(asked("172.26.64.2")).toMatchObject([{ TCP: "10.0.0.1:25000" }, { TCP: "172.26.64.2:80" }]);
  expect(asked("fd00::2")).toMatchObject([{ TCP: "10.0.0.1:25000" }, { TCP: "[fd00::2]:80" }]);
});
