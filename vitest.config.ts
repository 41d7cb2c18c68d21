import { fileURLToPath } from "node:url";
import { findNatsServer } from "@steppe/log/internal";
import { defineConfig } from "vitest/config";
import { findChromium } from "./test/kit/chromium.ts";

/** Where nats-server cannot be had, the rest is tested. */
const withoutNats = findNatsServer() === undefined ? ["packages/log/**", "test/cluster/**", "examples/**"] : [];
if (withoutNats.length > 0) {
  process.stderr.write(
    "nats-server was not found: tests that need it are left out (npm run setup tells how to get it)\n",
  );
}

const withoutBrowser = findChromium() === undefined ? ["test/ui/**"] : [];
if (withoutBrowser.length > 0) {
  process.stderr.write("chromium was not found: tests of the web page are left out (apt-get install chromium)\n");
}

/** Agents of these tests leave the machine's own Docker engine alone. */
const env = { DOCKER_HOST: "unix:///var/empty/no-docker.sock" };

// unit: in one process, no ports but loopback ones, seconds. sim: many seeds of the simulator, minutes. cluster: real
// nats-server, real processes. One after the other: each has use for all cores.
export default defineConfig({
  test: {
    projects: [
      {
        test: {
          name: "unit",
          env,
          sequence: { groupOrder: 0 },
          isolate: false,
          // For a machine that does ten other things: nothing here waits for time to pass.
          testTimeout: 60_000,
          include: ["packages/*/src/**/*.test.ts", "test/**/*.test.ts"],
          exclude: ["**/*.{cluster,docker,sim,parity,release}.test.ts", "**/node_modules/**"],
        },
      },
      {
        test: {
          name: "sim",
          env,
          sequence: { groupOrder: 2 },
          include: ["packages/sim/src/**/*.sim.test.ts"],
          testTimeout: 1_200_000,
        },
      },
      ...["parity", "release"].map((name) => ({
        test: {
          name,
          env,
          sequence: { groupOrder: 3 },
          include: [`test/**/*.${name}.test.ts`],
          testTimeout: 600_000,
          hookTimeout: 600_000,
        },
      })),
      {
        resolve: { alias: { "steppe/testing": fileURLToPath(import.meta.resolve("@steppe/cluster/testing")) } },
        test: {
          name: "cluster",
          env,
          sequence: { groupOrder: 1 },
          include: [
            "packages/*/src/**/*.cluster.test.ts",
            "test/**/*.cluster.test.ts",
            "examples/testing/failover.test.ts",
          ],
          exclude: ["**/node_modules/**", ...withoutNats, ...withoutBrowser],
          testTimeout: 120_000,
          hookTimeout: 60_000,
          fileParallelism: false,
        },
      },
    ],
  },
});
