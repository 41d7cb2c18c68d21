import { randomBytes } from "node:crypto";
import { text } from "node:stream/consumers";
import { expect, test } from "vitest";
import { createStepClock } from "../testing/step-clock.ts";
import { type Frame, FrameWriter } from "./frames.ts";

async function written(frame: Frame): Promise<string> {
  async function* frames() {
    yield frame;
  }
  const chunks = new FrameWriter(createStepClock(), false).write(frames(), new AbortController().signal);
  return await text(chunks);
}

test("long data is split into frames of 64 KiB, each with its own offset", async () => {
  const [File, Data] = ['größe "一".log', randomBytes(70_001).subarray(1)];
  const parts = [
    { Data: Data.toString("base64", 0, 65_536), File },
    { Offset: 65_536, Data: Data.toString("base64", 65_536), File },
  ];
  expect(await written({ File, Offset: 0, Data, FileEvent: "" })).toBe(parts.map((it) => JSON.stringify(it)).join(""));
});

test("an event is one frame without data", async () => {
  const event = { File: "a", Offset: 3, Data: new Uint8Array(0), FileEvent: "file deleted" };
  expect(await written(event)).toBe('{"Offset":3,"File":"a","FileEvent":"file deleted"}');
});
