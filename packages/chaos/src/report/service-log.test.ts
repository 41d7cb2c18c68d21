import { expect, test } from "vitest";
import { ServiceLogs } from "./service-log.ts";
import { resultWith } from "./testing/results.ts";

const TASK = "eu/client-1/0a1b2c3d/db.stdout.0";
const TOKEN = "the-token-of-the-cluster";

function linesOf(name: string, text: string, samples: [bytes: number, atMs: number][] = []) {
  const violations = [{ atMs: 500_000, text: "down" }];
  const result = resultWith({
    expectations: [{ kind: "check", id: "check/end/1", name: "up", status: "violated", observed: "", violations }],
  });
  const logs = new ServiceLogs(result, new Map([[TASK, samples.map(([bytes, atMs]) => ({ bytes, atMs }))]]), [TOKEN]);
  logs.add(name, Buffer.from(text));
  return logs.logs.flatMap(({ source, lines }) => lines.map((it) => `${source} ${it.atMs} ${it.text}`));
}

test("a task's line has the time of the first sample that includes it", () => {
  const lines = linesOf(TASK, "old\né\r\n\x1b[31mred\x1b[0m\n\nunsampled", [
    [4, -10],
    [8, 100],
    [22, 200],
  ]);
  expect(lines).toEqual(["eu/client-1 db 0a1b2c3d 100 é", "eu/client-1 db 0a1b2c3d 200 red"]);
});

test("a container's line has Docker's time, and Steppe's own logs are left out", () => {
  const text = "2030-01-01T00:00:01.500000000Z ready\n";
  expect([linesOf("compose.logs/db-1", text), linesOf("eu/server-1", text)]).toEqual([["compose db-1 1500 ready"], []]);
});

test("a long log is trimmed to the lines around the violation", () => {
  const lines = linesOf(
    TASK,
    "a\n".repeat(1000),
    Array.from({ length: 1000 }, (_, n) => [2 * n + 2, n * 1000]),
  );
  expect([lines.length, lines[0], lines.at(-1)]).toEqual([
    100,
    "eu/client-1 db 0a1b2c3d 450000 a",
    "eu/client-1 db 0a1b2c3d 549000 a",
  ]);
});

test("no part of a token remains in a line that is abridged", () => {
  expect(linesOf(TASK, TOKEN.repeat(100), [[5000, 1]])).toEqual([expect.not.stringContaining("-the-")]);
});
