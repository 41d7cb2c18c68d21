import { BaseSequencer, type TestSpecification } from "vitest/node";

/** Small files that run for long, because their cases are in other files. */
const LONG = /\/test\/(cli\/(transcripts|pages)|conformance\/conformance)\.cluster\.test\.ts$/;

/** In a fresh clone Vitest knows no durations, and starts the smallest files last. These would then run alone. */
export class LongFilesFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const isLong = ({ moduleId }: TestSpecification) => Number(LONG.test(moduleId));
    return (await super.sort(files)).sort((a, b) => isLong(b) - isLong(a));
  }
}
