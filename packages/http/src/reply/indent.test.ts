import fc from "fast-check";
import { expect, test } from "vitest";
import { indented } from "./indent.ts";

test("chunks are indented exactly as JSON.stringify indents the whole", () => {
  fc.assert(
    fc.property(fc.array(fc.jsonValue()), (values) => {
      const chunks = ["[", ...values.map((it, i) => (i === 0 ? "" : ",") + JSON.stringify(it)), "]"];
      expect(Buffer.concat([...indented(chunks)]).toString()).toBe(`${JSON.stringify(values, null, 4)}\n`);
    }),
  );
});
