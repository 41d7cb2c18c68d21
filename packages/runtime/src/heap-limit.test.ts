import { expect, test } from "vitest";
import { heapLimit } from "./heap-limit.ts";

const MIB = 2 ** 20;
const NO_LIMIT = 2 ** 44;

// In MiB, on a machine of 24,000. `v8` is what Node 26 reports with these options in such a container.
test.each([
  ["", NO_LIMIT, 4192, 4192, false],
  ["", 0, 4192, 4192, false],
  ["--max-old-space-size=64 --max_old_space_size=128", NO_LIMIT, 224, 128, false],
  ["--max-old-space-size-percentage=0.8", NO_LIMIT, 288, 192, false],
  ["--max-old-space-size-percentage 1 --max-old-space-size=128", NO_LIMIT, 336, 240, false],
  ["--max-old-space-size-percentage=50", 1024, 536, 512, false],
  ["--max-semi-space-size=256", NO_LIMIT, 4864, 4096, false],
  ["", 512, 268, 268, false],
  ["", 256, 262, 128, true],
  ["", 128, 262, 64, true],
  ["--max-old-space-size=4096", 2048, 4144, 1920, true],
])("the limit with options '%s' in a container of %d", (options, container, v8, limit, isOfContainer) => {
  const facts = { options, v8Bytes: v8 * MIB, machineBytes: 24_000 * MIB, containerBytes: container * MIB };
  expect(heapLimit(facts)).toEqual({ bytes: limit * MIB, isOfContainer });
});
