import type { Clock } from "@steppe/model";
import { expect, test } from "vitest";
import { ListTexts } from "./list-texts.ts";

function world() {
  const rings: (() => void)[] = [];
  const clock: Clock = {
    monotonicMs: () => 0,
    wallNs: () => 0,
    after: () => new Promise(() => {}),
    alarm: (_ms, ring) => {
      rings.push(ring);
      return () => undefined;
    },
  };
  return { lists: new ListTexts(clock), rings };
}

const turn = () => new Promise((resolve) => setImmediate(resolve));

test("clients that stop reading delay others only until they count as slow", async () => {
  const { lists, rings } = world();
  const sent: number[] = [];
  const never = new Promise<void>(() => {});
  for (let n = 0; n < 40; n++) {
    void lists.send(() => {
      sent.push(n);
      return never;
    });
  }
  await turn();
  expect(sent).toHaveLength(16);
  for (const ring of rings.splice(0)) ring();
  await turn();
  expect(sent).toHaveLength(32);
  for (const ring of rings.splice(0)) ring();
  const last = lists.send(() => undefined);
  await last;
  expect(sent).toHaveLength(40);
});

test("once the cache is full, each response serializes its own chunks", async () => {
  const { lists } = world();
  const values = Array.from({ length: 600 }, (_, n) => n);
  const toJson = (value: number) => JSON.stringify(value);
  const large = lists.open(["x"], () => `"${"x".repeat(70_000_000)}"`, undefined);
  await large.at(0);
  const [first, second] = [lists.open(values, toJson, undefined), lists.open(values, toJson, undefined)];
  expect([first.isShared, second === first]).toEqual([false, false]);
  let text = "";
  for (let n = 0, chunk = await first.at(0); chunk !== undefined; n++, chunk = await first.at(n)) text += chunk;
  expect(JSON.parse(text)).toEqual(values);
  for (const it of [large, first, second]) lists.close(it);
  const again = lists.open(values, toJson, undefined);
  expect(again.isShared).toBe(true);
});

test("unshared chunks are serialized for only one time slice before other requests run", async () => {
  let nowMs = 0;
  const lists = new ListTexts({ monotonicMs: () => nowMs, wallNs: () => 0, after: () => new Promise(() => {}) });
  const slowly = (value: number) => {
    nowMs += 4;
    return JSON.stringify(value);
  };
  const chunks = Array.from({ length: 100 }, (_, n) => lists.chunk(lists.open([n], slowly, undefined), 0));
  await turn();
  expect(nowMs).toBe(12);
  expect(String((await Promise.all(chunks))[99])).toBe("[99");
});

test("a chunk holds few large rows, and one reader's chunks are not cached without limit", async () => {
  const { lists } = world();
  const row = "x".repeat(2 ** 20);
  const text = lists.open(new Array(100).fill(row), (it) => `"${it}"`, undefined);
  for (let n = 0; n < 100; n++) expect((await text.at(n))?.length).toBe(row.length + 3);
  expect([text.has(0), text.bytes]).toEqual([false, 0]);
});
