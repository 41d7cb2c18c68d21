import { joinAddress } from "@steppe/model";
import { expect, it } from "vitest";
import { splitAddress, withPort } from "./address.ts";

it.each([
  ["10.0.0.1", "10.0.0.1:4647"],
  ["10.0.0.1:5000", "10.0.0.1:5000"],
  ["server.eu.example", "server.eu.example:4647"],
  ["server.eu.example:5000", "server.eu.example:5000"],
  ["::1", "[::1]:4647"],
  ["[::1]", "[::1]:4647"],
  ["[::1]:5000", "[::1]:5000"],
])("the default port is added to %s only if it has no port", (given, expected) => {
  expect(withPort(given, 4647)).toBe(expected);
});

it("splitting and joining an address returns the original", () => {
  for (const address of ["10.0.0.1:80", "[fe80::1]:4647"]) {
    const { host, port } = splitAddress(address);
    expect(joinAddress(host, port)).toBe(address);
  }
});
