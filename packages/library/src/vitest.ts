// `steppe/vitest`: apart from `steppe/testing`, so that only those who import it need vitest.
import type { BaseCluster, ClusterOptions } from "@steppe/cluster/testing";
import { type TestAPI, test } from "vitest";

/**
 * Import it from `steppe/vitest`. Returns vitest's `test` with the fixture `cluster`, for which `kind` is `Cluster` or
 * `ContainerCluster`. Each test that uses the fixture gets a new cluster, whose start counts toward the test's timeout.
 * The cluster is closed after the test. Only if the test has failed are its logs kept, and the error names their directory.
 */
export function clusterTest<C extends BaseCluster, Options extends ClusterOptions>(
  kind: { start(options?: Options): Promise<C> },
  options?: NoInfer<Options>,
): TestAPI<{ cluster: C }> {
  return test.extend<{ cluster: BaseCluster }>({
    async cluster({ task, signal }, use) {
      // Vitest tears down only fixtures that were ready, so a start that outlasts the test has to be cancelled.
      const signals = AbortSignal.any([signal, options?.signal ?? signal]);
      const cluster = await kind.start({ ...options, signal: signals } as Options);
      if (signal.aborted) return await cluster.close();
      await use(cluster);
      if (task.result?.state !== "fail") return await cluster.closeWithoutLogs();
      const notes = [...cluster.jobWaits].map(({ status }) => status);
      await cluster.close();
      if (cluster.logFolder) notes.push(`The cluster's logs are in ${cluster.logFolder}`);
      // The summary at the end of a run repeats the errors, but not what the tests printed.
      const error = task.result.errors?.at(-1);
      if (error) error.message = [error.message, ...notes].join("\n");
    },
  }) as unknown as TestAPI<{ cluster: C }>;
}
