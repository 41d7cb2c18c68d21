import { SEED } from "@steppe/runtime/internal";
import { testSequences, useBothSystems } from "./both-systems.ts";

/** No two values of `SEED` share a sequence. */
const SEQUENCES = 300;
/** Each test ends well within the limit for a test that hangs. */
const PER_TEST = 100;

useBothSystems();

for (let from = SEED * SEQUENCES; from < (SEED + 1) * SEQUENCES; from += PER_TEST) {
  testSequences(Array.from({ length: PER_TEST }, (_, n) => from + n));
}
