import type { Reporter, TestCase, TestModule, Vitest } from "vitest/node";

const SLOWEST_FILES = 10;

/** Prints the slowest files, and fails a run in which a test was skipped that the command line had selected. */
export class SummaryReporter implements Reporter {
  #vitest!: Vitest;

  onInit(vitest: Vitest): void {
    this.#vitest = vitest;
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    if (modules.length > SLOWEST_FILES) this.#printSlowest(modules);
    const skipped = modules
      // A failed hook skips its tests, and is reported as the failure that it is.
      .filter((module) => module.ok())
      .flatMap((module) => [...module.children.allTests("skipped")])
      .filter((test) => this.#isSelected(test));
    for (const { module, fullName } of skipped) {
      this.#vitest.logger.error(`Unexpected skip: ${module.relativeModuleId} > ${fullName}`);
      process.exitCode = 1;
    }
  }

  #printSlowest(modules: readonly TestModule[]): void {
    const rows = modules
      .map((module) => ({ file: module.relativeModuleId, seconds: module.diagnostic().duration / 1000 }))
      .sort((a, b) => b.seconds - a.seconds)
      .slice(0, SLOWEST_FILES)
      .map(({ file, seconds }) => `${seconds.toFixed(1).padStart(8)} s  ${file}`);
    this.#vitest.logger.log(["Slowest files:", ...rows, ""].join("\n"));
  }

  /** Understands the tag filters that package.json uses: `tag` and `!tag`, each in an option of its own. */
  #isSelected({ tags }: TestCase): boolean {
    const { tagsFilter = [], testNamePattern } = this.#vitest.config;
    if (testNamePattern !== undefined) return false;
    return tagsFilter.every((filter) =>
      filter.startsWith("!") ? !tags.includes(filter.slice(1)) : tags.includes(filter),
    );
  }
}
