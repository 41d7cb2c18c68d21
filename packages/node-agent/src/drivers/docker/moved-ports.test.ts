import type { MovedPorts } from "@steppe/model";
import { expect, test, vi } from "vitest";
import { withFreePorts } from "./moved-ports.ts";

const allocated = (port: number | undefined) =>
  new Error(`Bind for 127.0.0.1:${port} failed: port is already allocated`);

test.each([
  allocated(6379).message,
  "Error starting userland proxy: listen tcp4 127.0.0.1:6379: bind: address already in use",
  "failed to bind host port for 127.0.0.1:6379:172.18.0.2:8080/tcp: address already in use",
  "Bind for [::1]:6379 failed: port is already allocated",
])("a taken port is moved, and again if its substitute is taken: %s", async (message) => {
  const start = vi
    .fn(async (moved: MovedPorts) => moved)
    .mockRejectedValueOnce(new Error(message))
    .mockImplementationOnce((moved) => Promise.reject(allocated(moved.get(6379))));

  expect([...(await withFreePorts(start, () => true)).keys()]).toEqual([6379]);
});

test.each([
  ["another error", new Error("no such image"), true, 1],
  ["a port that must stay", allocated(6379), false, 1],
  ["an engine that finds every port taken", allocated(6379), true, 32],
])("the start fails for %s", async (_, error, mayMove, attempts) => {
  const start = vi.fn(() => Promise.reject(error));

  await expect(withFreePorts(start, () => mayMove)).rejects.toBe(error);
  expect(start).toHaveBeenCalledTimes(attempts);
});
