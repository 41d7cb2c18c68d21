import { Variable } from "@steppe/proto";
import { expect, test } from "vitest";
import { VariableTable } from "./variables.ts";

test("a variable does not keep the buffer that it was decoded from", () => {
  const Data = new Uint8Array(100).fill(7);
  const bytes = Variable.encode(Variable.create({ Namespace: "default", Path: "a", Sealed: { Data } })).finish();
  const table = new VariableTable();
  table.put(Variable.decode(bytes));
  expect(table.get("default", "a")?.Sealed?.Data).toEqual(Data);
  expect(table.get("default", "a")?.Sealed?.Data.buffer.byteLength).toBe(Data.length);
});
