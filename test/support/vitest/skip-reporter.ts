import type { Reporter, TestModule, Vitest } from "vitest/node";

/** Fails a run in which a test was skipped, unless the command line selected tests by name. */
export class SkipReporter implements Reporter {
  #vitest!: Vitest;

  onInit(vitest: Vitest): void {
    this.#vitest = vitest;
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    if (this.#vitest.config.testNamePattern !== undefined) return;
    const skipped = modules
      // A failed hook skips its tests, and is reported as the failure that it is.
      .filter((module) => module.ok())
      .flatMap((module) => [...module.children.allTests("skipped")]);
    for (const { module, fullName } of skipped) {
      this.#vitest.logger.error(`Unexpected skip: ${module.relativeModuleId} > ${fullName}`);
      process.exitCode = 1;
    }
  }
}
