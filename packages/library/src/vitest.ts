// `steppe/vitest`: apart from `steppe/testing`, so that only those who import it need vitest.
import type { AttachedCluster, AttachOptions, BaseCluster, ClusterOptions } from "@steppe/cluster/testing";
import { type TestAPI, type TestContext, test } from "vitest";

/** The third argument of `clusterTest`. */
export interface ClusterTestOptions {
  /**
   * With `file`, the tests of a file share a cluster, which is reset after each. A test gets a new one if the last test or
   * reset has failed, or if a concurrent test has the cluster. Default: `test`, a new cluster for each test.
   */
  readonly scope?: "test" | "file" | undefined;
}

type Signalled = Pick<ClusterOptions, "signal">;
type Running = Pick<TestContext, "task" | "signal">;
type Use<T> = (value: T) => Promise<void>;

/**
 * Import it from `steppe/vitest`. Returns vitest's `test` with the fixture `cluster`, for which `kind` is `Cluster` or
 * `ContainerCluster`. A cluster's start counts toward the timeout of the test that first uses it. Only if a test has failed
 * are the logs kept, and the error names their directory.
 */
export function clusterTest<C extends BaseCluster, Options extends ClusterOptions>(
  kind: { start(options?: Options): Promise<C> },
  options?: NoInfer<Options>,
  testOptions?: ClusterTestOptions,
): TestAPI<{ cluster: C }>;
/** Each test attaches to the cluster of `steppe cluster up`, one test at a time. The wait counts toward its timeout. */
export function clusterTest(
  kind: typeof AttachedCluster,
  options?: AttachOptions,
): TestAPI<{ cluster: AttachedCluster }>;
export function clusterTest(
  kind: { start(options: Signalled): Promise<BaseCluster> } | typeof AttachedCluster,
  options: Signalled = {},
  { scope = "test", ...unknown }: ClusterTestOptions = {},
): unknown {
  if (!["test", "file"].includes(scope) || Object.keys(unknown).length > 0)
    throw new Error('the third argument of clusterTest must be { scope: "test" } or { scope: "file" }');
  // Vitest tears down only fixtures that were ready, so a start that outlasts the test has to be cancelled.
  const optionsFor = (signal: AbortSignal): Signalled => ({
    ...options,
    signal: AbortSignal.any([signal, options.signal ?? signal]),
  });

  if ("attach" in kind) {
    return test.extend({
      async cluster({ task, signal }: Running, use: Use<AttachedCluster>) {
        const cluster = await kind.attach(optionsFor(signal));
        if (!signal.aborted) await use(cluster);
        addNotes(task, waitsOf(cluster));
        await cluster.close();
      },
    });
  }

  /** Without `idle`, no cluster is shared. */
  const provide = async ({ task, signal }: Running, use: Use<BaseCluster>, idle?: BaseCluster[]): Promise<void> => {
    const cluster = idle?.pop() ?? (await kind.start(optionsFor(signal)));
    if (signal.aborted) return await cluster.close();
    await use(cluster);
    if (task.result?.state === "fail") return await closeFailed(cluster, task);
    if (idle !== undefined && (await isReset(cluster, task.name))) idle.push(cluster);
    else await cluster.closeWithoutLogs();
  };
  // Vitest allows a file's fixture only outside `describe`.
  if (scope === "test")
    return test.extend<{ cluster: BaseCluster }>({
      cluster: ({ task, signal }, use) => provide({ task, signal }, use),
    });

  return test.extend<{ sharedClusters: BaseCluster[]; cluster: BaseCluster }>({
    sharedClusters: [
      // biome-ignore lint/correctness/noEmptyPattern: vitest requires a pattern
      async ({}, use) => {
        const idle: BaseCluster[] = [];
        await use(idle);
        await Promise.all(idle.map((it) => it.closeWithoutLogs()));
      },
      { scope: "file" },
    ],
    cluster: ({ task, signal, sharedClusters }, use) => provide({ task, signal }, use, sharedClusters),
  });
}

async function isReset(cluster: BaseCluster, testName: string): Promise<boolean> {
  try {
    await cluster.reset();
    return true;
  } catch (error) {
    const text = `The next test gets a new cluster. After "${testName}", ${(error as Error).message}`;
    process.emitWarning(text, "SteppeWarning");
    return false;
  }
}

async function closeFailed(cluster: BaseCluster, task: TestContext["task"]): Promise<void> {
  const notes = waitsOf(cluster);
  await cluster.close();
  addNotes(task, cluster.logFolder ? [...notes, `The cluster's logs are in ${cluster.logFolder}`] : notes);
}

function waitsOf({ jobWaits }: Pick<BaseCluster, "jobWaits">): string[] {
  return [...jobWaits].map(({ status }) => status);
}

/** The summary at the end of a run repeats the errors, but not what the tests printed. */
function addNotes({ result }: TestContext["task"], notes: readonly string[]): void {
  const error = result?.state === "fail" ? result.errors?.at(-1) : undefined;
  if (error) error.message = [error.message, ...notes].join("\n");
}
