// Docker tasks under `partition` and `degrade`.
import { expect, test } from "vitest";
import { networkCases } from "../support/network-cases.ts";
import { engineContents } from "./engine-contents.ts";
import { emulatorOf, useNetworkCluster } from "./network-cluster.ts";

const setup = useNetworkCluster();

test("no privileged container runs before the first fault that needs it", () => {
  expect(engineContents()).not.toContain(emulatorOf(setup().cluster));
});

networkCases(setup);
