import { expect, test } from "vitest";
import { attempt } from "./attempt.ts";
import { ROWS, type Row } from "./rows.ts";

// The release tests install etcd 3.4.16.
test("a search finds that a single etcd member acknowledges a write before it is on disk", async () => {
  const { outcome, progress } = await attempt(ROWS.find(({ name }) => name === "etcd") as Row, {});
  expect(outcome, progress).toBe("caught");
});
