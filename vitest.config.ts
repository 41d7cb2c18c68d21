// One project for each tier of docs/development/testing.md. The suffix of a file's name alone decides its tier.
import { availableParallelism } from "node:os";
import { fileURLToPath } from "node:url";
import { defineConfig, type TestProjectInlineConfiguration } from "vitest/config";
import { DEADLINE_MS } from "./packages/runtime/src/testing/eventually.ts";
import { SkipReporter } from "./test/support/vitest/skip-reporter.ts";

/**
 * Node loads the packages' modules itself, as it does in production, which takes a third less CPU time than through Vite.
 * The UI has JSX, and a test of `nats-binary` uses `vi.mock`: both need Vite.
 */
const LOADED_BY_NODE = /\/packages\/(?!ui\/|runtime\/src\/nats-binary\/)[^/]+\/(src|gen)\/.*(?<!\.test)\.[jt]s$/;
/** Every Node process of a test run reuses what an earlier one compiled. */
process.env.NODE_COMPILE_CACHE ??= fileURLToPath(new URL(".cache/compile", import.meta.url));

/** Only ends a test that hangs. A wait fails earlier, and says what it waited for. */
const TIMEOUT_MS = 4 * DEADLINE_MS;
/** A test that needs Docker calls `findEngine`. No other may find the machine's engine. */
const NO_DOCKER = { DOCKER_HOST: "unix:///var/empty/no-docker.sock" };
/** A test must neither use nor pause the developer's own login. */
const NO_LOGIN = { XDG_CONFIG_HOME: fileURLToPath(new URL(".cache/config", import.meta.url)) };
/** The tests keep all processors busy, so helper threads only add to the cost of garbage collection. */
const CHEAPER_GC = ["--single-threaded-gc", "--min-semi-space-size=64"];

const SEED = "test/support/seed.ts";

function tier(name: string, suffix: string, options: TestProjectInlineConfiguration["test"]) {
  return {
    resolve: {
      alias: {
        "steppe/client": fileURLToPath(import.meta.resolve("@steppe/library/client")),
        "steppe/testing": fileURLToPath(import.meta.resolve("@steppe/library")),
        "steppe/vitest": fileURLToPath(import.meta.resolve("@steppe/library/vitest")),
      },
    },
    test: {
      name,
      include: [`{packages/*/src,test}/**/*${suffix}`],
      setupFiles: [SEED],
      env: { ...NO_DOCKER, ...NO_LOGIN },
      server: { deps: { external: [LOADED_BY_NODE] } },
      testTimeout: TIMEOUT_MS,
      hookTimeout: TIMEOUT_MS,
      ...options,
    },
  } satisfies TestProjectInlineConfiguration;
}

const ON_REAL_PARTS = { globalSetup: ["test/support/vitest/prepare-processes.ts"] };

export default defineConfig({
  test: {
    reporters: ["default", new SkipReporter()],
    slowTestThreshold: 5_000,
    // Tests on real sockets wait for part of their time.
    maxWorkers: availableParallelism() + 1,
    projects: [
      tier("unit", ".test.ts", {
        exclude: ["**/*.{gate,release}.test.ts"],
        // `npm test` mounts nothing, even as root, and downloads no nats-server: its regions use the embedded log.
        env: { ...NO_DOCKER, ...NO_LOGIN, STEPPE_SECRETS_TMPFS: "off", NATS_SERVER: "" },
        isolate: false,
        execArgv: CHEAPER_GC,
      }),
      tier("gate", ".gate.test.ts", { ...ON_REAL_PARTS, setupFiles: [SEED, "test/support/vitest/restore-process.ts"] }),
      tier("release", ".release.test.ts", { ...ON_REAL_PARTS, execArgv: CHEAPER_GC }),
    ],
  },
});
