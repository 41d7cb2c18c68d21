import * as v from "valibot";
import { expect, test } from "vitest";
import * as is from "./shape.ts";

const REPLY = is.object({
  auth: is.object({ token: is.id, isRoot: v.nullish(v.boolean()) }),
  data: is.map(v.string()),
});
const auth = { token: "s.1" };

test("a reply is returned whole, with its other fields and any key", () => {
  const reply = { auth, data: { constructor: "a" }, more: 1 };
  expect(is.checked(REPLY, reply)).toBe(reply);
});

test.each([
  ["hunter2", "the body is not an object"],
  [{ auth: [] }, "auth is not an object"],
  [{ auth: {} }, "auth.token is missing"],
  [{ auth: { token: "hunter2\n" } }, "auth.token is not an identifier"],
  [{ auth: { ...auth, isRoot: "hunter2" } }, "auth.isRoot is not of type boolean"],
  [{ auth, data: [] }, "data is not an object"],
  [{ auth, data: { constructor: 1 } }, "data.0 is not of type string"],
])("the error for %j names the field, and not its value", (reply, message) => {
  expect(() => is.checked(REPLY, reply)).toThrow(new Error(`unexpected reply: ${message}`));
});
