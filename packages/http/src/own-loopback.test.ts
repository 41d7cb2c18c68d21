import { expect, test } from "vitest";
import { isOffHost } from "./own-loopback.ts";

const interfaces = () => [
  { address: "127.0.0.1", netmask: "255.0.0.0" },
  { address: "::1", netmask: "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff" },
  { address: "192.168.16.2", netmask: "255.255.240.0" },
];

test.each([
  ["the Task API", undefined, true, true],
  ["another container", "192.168.17.1", true, true],
  ["another container, on a dual-stack listener", "::ffff:192.168.16.3", true, true],
  ["the host, through a published port", "192.168.16.1", false, false],
  ["an address beyond the gateway, as on Docker Desktop", "192.168.65.3", false, false],
  ["the loopback", "127.0.0.1", false, true],
  ["the IPv6 loopback", "::1", false, true],
  ["the agent's own address", "192.168.16.2", false, true],
])("whether a caller has a loopback of its own: %s", (_, peer, ofOtherAgents, ofNodeInContainer) => {
  expect(isOffHost(peer, { interfaces, isNodeInContainer: false })).toBe(ofOtherAgents);
  expect(isOffHost(peer, { interfaces, isNodeInContainer: true })).toBe(ofNodeInContainer);
});
