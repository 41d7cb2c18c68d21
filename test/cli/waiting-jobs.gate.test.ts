import { test } from "vitest";
import { expectEveryReason } from "./waiting-jobs.ts";

test("`job status` gives the reasons of 60 waiting jobs from a few list calls", () => expectEveryReason(60));
