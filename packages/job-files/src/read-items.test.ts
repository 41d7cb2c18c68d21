import { expect, test } from "vitest";
import { readItems } from "./read-files.ts";

test.each([
  ["HCL of a whole variable", 'path = "a"\nitems {\n  user = "me"\n  port = 80\n}', { user: "me", port: "80" }],
  ["JSON of a whole variable", '{"Path": "a", "Items": {"user": "me"}}', { user: "me" }],
  ["only items", '{"user": "me"}', { user: "me" }],
])("a variable's file with %s, gives its items", (_, text, items) => {
  expect(readItems(text, "v")).toEqual(items);
});
