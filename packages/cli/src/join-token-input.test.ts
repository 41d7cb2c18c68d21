import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { readJoinToken } from "./join-token-input.ts";

const TOKEN =
  "steppe-node-CiAHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBxIQHcnmOmdKIoV4NbeQT2ho9RoOMTkyLjAuMi4xOjQ2NDfDbpoG";
const HELD = { role: "node", Addresses: ["192.0.2.1:4647"] };
const NO_FLAGS = { "token-file": undefined, address: undefined };

const folder = mkdtempSync(join(tmpdir(), "steppe-token-"));
afterAll(() => rmSync(folder, { recursive: true }));

function fromFile(content: string | Buffer): ReturnType<typeof readJoinToken> {
  const file = join(folder, "steppe-node-1.txt");
  writeFileSync(file, content);
  return readJoinToken({ ...NO_FLAGS, "token-file": file }, [], { STEPPE_JOIN_TOKEN: "not this one" });
}

test.each([
  ["a byte order mark and CRLF", `\uFEFF${TOKEN}\r\n`],
  ["UTF-16", Buffer.from(`\uFEFF${TOKEN}\r\n`, "utf16le")],
  ["big-endian UTF-16", Buffer.from(`\uFEFF${TOKEN}\r\n`, "utf16le").swap16()],
  ["the printed command", `On each node:\n  sudo steppe join ${TOKEN}\nIt expires in a day.\n`],
  ["a wrapped line", `${TOKEN.slice(0, 50)}\n  ${TOKEN.slice(50)}`],
])("reads a file with %s", async (_, content) => {
  expect(await fromFile(content)).toMatchObject(HELD);
});

test("an argument comes before the variable, and without either there is no token", async () => {
  expect(await readJoinToken(NO_FLAGS, [TOKEN], { STEPPE_JOIN_TOKEN: "not this one" })).toMatchObject(HELD);
  expect(await readJoinToken(NO_FLAGS, [], { STEPPE_JOIN_TOKEN: TOKEN })).toMatchObject(HELD);
  expect(await readJoinToken(NO_FLAGS, [], { STEPPE_JOIN_TOKEN: "" })).toBeUndefined();
});

test.each([
  ["steppe-server-2", "steppe-server-2:4647"],
  ["192.0.2.2:5000", "192.0.2.2:5000"],
  ["2001:db8::2", "[2001:db8::2]:4647"],
])("-address %s replaces the token's addresses", async (address, expected) => {
  expect((await readJoinToken({ ...NO_FLAGS, address }, [TOKEN]))?.Addresses).toEqual([expected]);
});

test.each([
  [() => fromFile(`${TOKEN}\n${TOKEN}`), "has several tokens"],
  [() => fromFile(""), "steppe-node-1.txt: this is no join token"],
  [() => readJoinToken(NO_FLAGS, [TOKEN.slice(0, -3)]), "incomplete or mistyped"],
  [() => readJoinToken({ ...NO_FLAGS, "token-file": TOKEN }, []), "takes a path"],
  [() => readJoinToken({ ...NO_FLAGS, "token-file": "file" }, [TOKEN]), "not both"],
  [() => readJoinToken({ ...NO_FLAGS, address: "https://192.0.2.2:4646" }, [TOKEN]), "HOST[:PORT]"],
  [() => readJoinToken({ ...NO_FLAGS, address: TOKEN }, [TOKEN]), "HOST[:PORT]"],
])("an error does not quote the token (%#)", async (read, expected) => {
  const message = await read().catch((error: Error) => error.message);
  expect(message).toContain(expected);
  expect(message).not.toContain(TOKEN.slice(12, 30));
});
