import { expect, test } from "vitest";
import { MessageReader, Truncated } from "./http-messages.ts";

async function* inChunks(text: string, size: number): AsyncGenerator<Buffer> {
  for (let at = 0; at < text.length; at += size) yield Buffer.from(text.slice(at, at + size));
}

/** `found` has each message's URL and content. `passed` has all bytes that a proxy would forward. */
async function read(text: string, size: number) {
  const reader = new MessageReader(inChunks(text, size));
  let [found, passed] = ["", ""];
  for (let head = await reader.head(); head !== undefined; head = await reader.head()) {
    found += `[${head.words[1]}]`;
    passed += head.bytes;
    for await (const { bytes, isContent } of reader.body(head, 0)) {
      passed += bytes;
      if (isContent) found += bytes;
    }
  }
  for await (const { bytes } of reader.rest()) passed += bytes;
  return { found, passed };
}

test("messages are found wherever the stream is split, and no byte changes", async () => {
  const text = [
    "GET /a HTTP/1.1\r\nhOsT:  x\r\n\r\n",
    "PUT /b HTTP/1.1\r\nContent-Length: 6\r\n\r\na\r\n\r\nb\r\n",
    "PUT /c HTTP/1.1\r\nTransfer-Encoding: Chunked\r\n\r\nA;x=y\r\n0123456789\r\n1\r\n!\r\n0\r\nSum: 1\r\n\r\n",
    "GET /d HTTP/1.0\r\n\r\n",
    "PRI * HTTP/2.0\r\n\r\nGET /e HTTP/1.1\r\n\r\n",
  ].join("");
  for (let size = 1; size <= text.length; size++) {
    expect(await read(text, size)).toEqual({ found: "[/a][/b]a\r\n\r\nb[/c]0123456789![/d]", passed: text });
  }
});

test.each(["Content-Length: 5\r\n\r\nab", "Transfer-Encoding: chunked\r\n\r\n2\r\nab\r\n"])(
  "an incomplete body throws Truncated: %j",
  async (rest) => {
    await expect(read(`PUT / HTTP/1.1\r\n${rest}`, 100)).rejects.toThrow(Truncated);
  },
);
