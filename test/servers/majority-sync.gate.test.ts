// Catches servers whose NATS nodes do not sync: after the loss of all power, a majority of them waits for the third.
import { test } from "vitest";
import { playPowerLosses } from "./majority-sync.ts";

test("a majority serves every acknowledged write after power losses of two, three and one server", () =>
  playPowerLosses([1, 2, 3], { returnPauseMs: 250 }));
