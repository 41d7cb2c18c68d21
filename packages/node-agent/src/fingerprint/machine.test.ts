import { networkInterfaces, tmpdir } from "node:os";
import { expect, test } from "vitest";
import { readMachine } from "./machine.ts";

test("the machine's address is that of the configured network interface", () => {
  const [name = "", addresses = []] = Object.entries(networkInterfaces()).find(([, all]) => all?.[0]?.internal) ?? [];
  const { device, address } = readMachine(tmpdir(), name).network;
  expect([device, addresses.map((it) => it.address)]).toEqual([name, expect.arrayContaining([address])]);
  expect(readMachine(tmpdir(), "127.0.0.1").network).toMatchObject({ device: name, address: "127.0.0.1" });
  expect(() => readMachine(tmpdir(), "none0")).toThrow('client.network_interface: interface "none0" does not exist');
});
