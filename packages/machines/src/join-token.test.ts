import { expect, test } from "vitest";
import { newToken, parseToken } from "./join-token.ts";

const where = { AuthorityHash: Buffer.alloc(32, 7), Addresses: ["10.0.0.1:4647"] };
const { record, text } = newToken({ role: "node", region: "us" }, where, 0);

test("a token that a terminal has wrapped is read like the whole one", () => {
  expect(parseToken(` ${text.slice(0, 60)}\r\n  ${text.slice(60)}\n`)).toEqual(parseToken(text));
  expect(parseToken(text)).toMatchObject({ role: "node", Addresses: where.Addresses });
});

test("a token that is cut short or mistyped is refused as such", () => {
  const mistyped = `${text.slice(0, 30)}${text[30] === "A" ? "B" : "A"}${text.slice(31)}`;
  for (const damaged of [mistyped, text.slice(0, -3), text.slice(0, 20), "steppe-node-"])
    expect(() => parseToken(damaged)).toThrow("incomplete or mistyped");
  expect(() => parseToken("5e1c2c1a-7d0b-4a56-9a53-0d1b6c0e7f11")).toThrow("no join token");
});

test("what servers keep of a token does not have its secret", () => {
  const secret = Buffer.from(parseToken(text).Secret);
  for (const encoding of ["hex", "base64", "base64url"] as const)
    expect(JSON.stringify(record)).not.toContain(secret.toString(encoding).slice(0, 16));
});
