import { SEED } from "@steppe/runtime/internal";
import { beforeAll, test } from "vitest";
import { expectParity, prepareEngine } from "./compose-parity/generated-project.ts";

/** No two values of `SEED` share a project. */
const PROJECTS = Number(process.env.STEPPE_PROJECTS ?? 8);
const seeds = Array.from({ length: PROJECTS }, (_, n) => SEED * PROJECTS + n);
/** Chosen for having many features, like the project of the gate. */
const WITH_MANY_FEATURES = 821;

beforeAll(prepareEngine);

test.each([WITH_MANY_FEATURES, ...seeds])(
  "the copy of generated project %i differs from Compose only as the run states",
  expectParity,
);
