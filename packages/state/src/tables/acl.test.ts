import { AclObjects } from "@steppe/proto";
import { expect, test } from "vitest";
import { AclTable } from "./acl.ts";

test("a token does not keep the buffer that it was decoded from", () => {
  const Hash = new Uint8Array(32).fill(7);
  const bytes = AclObjects.encode(AclObjects.create({ Tokens: [{ AccessorID: "a", Hash }] })).finish();
  const table = new AclTable();
  table.put(AclObjects.decode(bytes));
  expect(table.tokens.get("a")?.Hash).toEqual(Hash);
  expect(table.tokens.get("a")?.Hash.buffer.byteLength).toBe(Hash.length);
});
