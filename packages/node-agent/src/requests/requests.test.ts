import { appendFile, mkdir, mkdtemp, rename, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createClock } from "@steppe/runtime";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { resolveInside } from "./alloc-paths.ts";
import { describeFile, listFiles, readFile, type StreamOptions, streamFile } from "./files.ts";
import { streamLogs } from "./logs.ts";

let root: string;
const clock = createClock();
const PLAIN: StreamOptions = { offset: 0, fromEnd: false, follow: false, plain: true };

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "steppe-alloc-"));
  for (const folder of ["alloc/logs", "task/secrets", "task/local", ".supervisor"]) {
    await mkdir(join(root, folder), { recursive: true });
  }
  await writeFile(join(root, "alloc/text"), "0123456789");
});

afterEach(() => rm(root, { recursive: true, force: true }));

const signal = () => new AbortController().signal;

async function textOf(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(chunk);
  return Buffer.concat(all).toString();
}

describe("paths", () => {
  test.each(["/", "", "alloc", "/alloc/logs/", "alloc/../task/local", "./alloc"])("%j resolves inside", (path) => {
    using found = resolveInside(root, path);
    expect(found?.path.startsWith(root)).toBe(true);
  });

  test.each(["..", "../x", "/../etc/passwd", "alloc/../../x"])("%j is rejected as an escape", (path) => {
    expect(() => resolveInside(root, path)).toThrow("Path escapes the alloc directory");
  });

  test.each(["task/secrets", "task/secrets/token", "task/local/../secrets", ".supervisor"])("%j is secret", (path) => {
    expect(() => resolveInside(root, path)).toThrow("Reading secret file prohibited");
  });

  test("a link is followed, unless it leads outside the allocation or to secrets", async () => {
    await symlink(join(root, "alloc/text"), join(root, "task/local/inside"));
    await symlink("/etc/passwd", join(root, "task/local/outside"));
    await symlink(join(root, "task/secrets"), join(root, "task/local/hidden"));
    using found = resolveInside(root, "task/local/inside");
    expect(found?.path).toBe(join(root, "alloc/text"));
    expect(() => resolveInside(root, "task/local/outside")).toThrow("Path escapes");
    expect(() => resolveInside(root, "task/local/hidden")).toThrow("prohibited");
  });
});

describe("files", () => {
  test("are listed and described in the API's format", async () => {
    expect(await listFiles(root, "/alloc")).toMatchObject([
      { Name: "logs", IsDir: true, FileMode: expect.stringMatching(/^drwx/) },
      { Name: "text", IsDir: false, Size: 10, FileMode: expect.stringMatching(/^-rw/) },
    ]);
    expect(await describeFile(root, "alloc/text")).toMatchObject({
      Name: "text",
      ModTime: expect.stringMatching(/^\d{4}-\d\d-\d\dT.*Z$/),
      ContentType: "text/plain; charset=utf-8",
    });
    await expect(describeFile(root, "nope")).rejects.toThrow("stat nope: no such file or directory");
  });

  test("are read from an offset, up to a limit", async () => {
    expect(await textOf(readFile(root, "alloc/text", 0, 0, signal()))).toBe("0123456789");
    expect(await textOf(readFile(root, "alloc/text", 2, 3, signal()))).toBe("234");
    expect(await textOf(readFile(root, "alloc/text", 20, 0, signal()))).toBe("");
  });

  test("are streamed in frames with offset, data and name, without empty fields", async () => {
    const framed = { ...PLAIN, plain: false, fromEnd: true, offset: 4 };
    const text = await textOf(streamFile(root, "alloc/text", framed, clock, signal()));
    const data = Buffer.from("6789").toString("base64");
    expect(JSON.parse(text)).toEqual({ Offset: 6, Data: data, File: "alloc/text" });
  });

  test("following a file streams appended data, and reports the file's deletion", async () => {
    const framed = { ...PLAIN, plain: false, follow: true };
    const chunks = streamFile(root, "alloc/text", framed, clock, signal());
    const frames: { Data?: string; FileEvent?: string }[] = [];
    for await (const chunk of chunks) {
      if (chunk.length === 0) continue;
      const frame = JSON.parse(Buffer.from(chunk).toString());
      frames.push(frame);
      if (frames.length === 1) await appendFile(join(root, "alloc/text"), "more");
      if (frame.Data === Buffer.from("more").toString("base64")) await rm(join(root, "alloc/text"));
    }
    expect(frames.at(-1)).toMatchObject({ FileEvent: "file deleted" });
  });

  test("following a file fails if the file is replaced by a link to a secret", async () => {
    await writeFile(join(root, "task/secrets/token"), "longer than the text, and secret");
    const follow = async () => {
      for await (const chunk of streamFile(root, "alloc/text", { ...PLAIN, follow: true }, clock, signal())) {
        if (chunk.length === 0) continue;
        expect(String(chunk)).toBe("0123456789");
        await symlink("../task/secrets/token", join(root, "alloc/link"));
        await rename(join(root, "alloc/link"), join(root, "alloc/text"));
      }
    };
    await expect(follow()).rejects.toThrow("prohibited");
  });
});

describe("logs", () => {
  const source = (ended: boolean) =>
    ({ logsDir: join(root, "alloc/logs"), task: "t", stream: "stdout", ended: () => ended }) as const;
  const write = (n: number, text: string) => writeFile(join(root, `alloc/logs/t.stdout.${n}`), text);

  test("are read across rotated files, from the start or the end", async () => {
    await write(3, "aaa");
    await write(4, "bbb");
    await write(10, "ccc");
    const read = (options: Partial<StreamOptions>) =>
      textOf(streamLogs(source(false), { ...PLAIN, ...options }, clock, signal()));
    expect(await read({})).toBe("aaabbbccc");
    expect(await read({ offset: 4 })).toBe("bbccc");
    expect(await read({ fromEnd: true, offset: 5 })).toBe("bbccc");
    expect(await read({ fromEnd: true, offset: 0 })).toBe("ccc");
    expect(await read({ offset: 100 })).toBe("");
  });

  test("are followed through a rotation without gaps or duplicates, until the task ends", async () => {
    await write(0, "one ");
    let ended = false;
    const following = streamLogs({ ...source(false), ended: () => ended }, { ...PLAIN, follow: true }, clock, signal());
    let text = "";
    for await (const chunk of following) {
      text += Buffer.from(chunk).toString();
      if (text === "one ") {
        await write(0, "one two ");
        await write(1, "three");
      }
      if (text.endsWith("three")) ended = true;
    }
    expect(text).toBe("one two three");
  });
});
