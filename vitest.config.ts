// The suites, as docs/development/testing.md describes them. The scripts in package.json choose among them.
import { availableParallelism } from "node:os";
import { fileURLToPath } from "node:url";
import { defineConfig, type TestProjectInlineConfiguration } from "vitest/config";
import { LongFilesFirst } from "./test/support/vitest/long-files-first.ts";
import { SummaryReporter } from "./test/support/vitest/summary-reporter.ts";

/**
 * Node loads the packages' modules itself, as it does in production, which takes a third less CPU time than through Vite.
 * The UI has JSX, and a test of `nats-binary` uses `vi.mock`: both need Vite.
 */
const LOADED_BY_NODE = /\/packages\/(?!ui\/|runtime\/src\/nats-binary\/)[^/]+\/(src|gen)\/.*(?<!\.test)\.[jt]s$/;
/** Every Node process of a test run reuses what an earlier one compiled. */
process.env.NODE_COMPILE_CACHE ??= fileURLToPath(new URL(".cache/compile", import.meta.url));

/** Only the docker suite may find the machine's Docker engine. */
const NO_DOCKER = { DOCKER_HOST: "unix:///var/empty/no-docker.sock" };
/** `npm test` mounts nothing, even as root, and downloads no nats-server: its regions use the embedded log. */
const ONLY_NODE = { ...NO_DOCKER, STEPPE_SECRETS_TMPFS: "off", NATS_SERVER: "" };

/** The files `*.NAME.test.ts`. Timeouts only end a test that hangs, so they allow for a busy machine. */
function suite(name: string, options: TestProjectInlineConfiguration["test"] = {}): TestProjectInlineConfiguration {
  return {
    resolve: {
      alias: {
        "steppe/testing": fileURLToPath(import.meta.resolve("@steppe/library")),
        "steppe/vitest": fileURLToPath(import.meta.resolve("@steppe/library/vitest")),
      },
    },
    test: {
      name,
      include: [`{packages/*/src,test}/**/*.${name}.test.ts`],
      env: NO_DOCKER,
      server: { deps: { external: [LOADED_BY_NODE] } },
      testTimeout: 600_000,
      hookTimeout: 600_000,
      expect: { poll: { timeout: 30_000 } },
      ...options,
    },
  };
}

export default defineConfig({
  test: {
    reporters: ["default", new SummaryReporter()],
    sequence: { sequencer: LongFilesFirst },
    slowTestThreshold: 5_000,
    maxWorkers: availableParallelism(),
    tags: [
      { name: "system", description: "needs Linux, root or system programs (npm run test:system)" },
      { name: "slow", description: "takes too long for the gate (npm run test:release)" },
    ],
    projects: [
      suite("unit", {
        include: ["{packages/*/src,test}/**/*.test.ts"],
        exclude: ["**/*.{smoke,sim,cluster,parity,docker,release}.test.ts"],
        setupFiles: ["test/support/seed.ts"],
        env: ONLY_NODE,
        isolate: false,
        testTimeout: 60_000,
        hookTimeout: 60_000,
      }),
      suite("smoke", { env: ONLY_NODE, testTimeout: 120_000 }),
      suite("sim"),
      suite("cluster", {
        include: ["{packages/*/src,test}/**/*.cluster.test.ts", "examples/testing/{failover,retry}.test.ts"],
        globalSetup: ["test/support/vitest/prepare-processes.ts"],
        testTimeout: 120_000,
        hookTimeout: 120_000,
      }),
      suite("parity", { globalSetup: ["test/support/vitest/prepare-processes.ts"] }),
      suite("docker", { env: {} }),
      suite("release", {
        globalSetup: ["test/support/vitest/prepare-processes.ts"],
        // An installation builds the package from a bare clone, while other parts of the release tests run.
        testTimeout: 1_800_000,
        hookTimeout: 1_800_000,
      }),
    ],
  },
});
