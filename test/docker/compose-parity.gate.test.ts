import { beforeAll, test } from "vitest";
import { expectParity, prepareEngine } from "./compose-parity/generated-project.ts";

/** Chosen for having many features. A change to the generator changes its project. */
const SEED = 697;

beforeAll(prepareEngine);

test("the copy of a generated project differs from Compose only as the run states", () => expectParity(SEED));
