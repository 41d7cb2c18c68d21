import type { ClusterStatus } from "@steppe/cluster";
import { expect, test } from "vitest";
import { adviceIn } from "./local-cluster.ts";

/** Each region has two servers, on the ports 4646, 4656, 5646 and 5656. */
function clusterWith(...states: string[]): Pick<ClusterStatus, "regions"> {
  const regions = ["us", "eu"].map((name, n) => ({
    name,
    parts: [0, 1].map((at) => ({
      id: `${name}/server-${at + 1}`,
      role: "server",
      state: states[2 * n + at] ?? "running",
      http: `http://127.0.0.1:${4646 + 1000 * n + 10 * at}`,
    })),
  }));
  return { regions } as never;
}

test("after the crash of a region, the advice has another region's address", () => {
  expect(adviceIn(clusterWith("crashed", "crashed"), 4646)).toBe(
    "us of the local cluster is crashed. `steppe cluster restart us` brings it back.\nTo use eu/server-1 meanwhile: export NOMAD_ADDR=http://127.0.0.1:5646",
  );
});

test("the advice prefers a server of the same region", () => {
  expect(adviceIn(clusterWith("running", "running", "killed"), 5646)).toMatch(/^eu\/server-1 .* killed.*\n.*:5656$/);
});

test("there is no advice for the port of a running or unknown process", () => {
  expect([adviceIn(clusterWith("crashed"), 4656), adviceIn(clusterWith("crashed"), 9999)]).toEqual([
    undefined,
    undefined,
  ]);
});
