import { beforeAll, test } from "vitest";
import { expectParity, prepareEngine } from "./compose-parity/generated-project.ts";

/** Chosen for having many features between them. A change to the generator changes their projects. */
const SEEDS = [697, 821];

beforeAll(prepareEngine);

test.each(SEEDS)("the copy of generated project %i differs from Compose only as the run states", expectParity);
