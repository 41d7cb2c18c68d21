import { expect, test } from "vitest";
import { ended, ok } from "../testing/operations.ts";
import { quote } from "../wording.ts";
import { checkModel, operationProblem } from "./models.ts";

test.each([
  ["set", null, null, 'has a call whose op is not "write" or "read"'],
  ["set", { op: "write" }, null, "has a write whose value is not a string or a number"],
  ["set", { op: "read" }, [{}], "has a read whose result is not a list of strings or numbers"],
  ["set", { op: "read", final: "yes" }, [], "has a read whose final is not true or false"],
  ["set", { op: "read", final: true }, ["a", 1], undefined],
  ["register", { op: "add" }, null, 'has a call whose op is not "write", "read" or "cas"'],
  ["register", { op: "write", value: null }, null, "has a write whose value is not a string or a number"],
  ["register", { op: "cas", value: 1 }, true, "has a cas whose expected value is not a string, a number or null"],
  ["register", { op: "cas", expected: null, value: 1 }, undefined, undefined],
  ["register", { op: "read" }, [], "has a read whose result is not a string, a number or null"],
  ["register", { op: "read" }, null, undefined],
  ["exclusive", { op: "write" }, null, 'has a call whose op is not "read"'],
  ["exclusive", { op: "read" }, true, "has a read whose instance is not a string"],
  ["exclusive", { op: "read", instance: "a" }, "true", "has a read whose result is not true or false"],
] as const)("%s: validating the call %j with the result %j gives: %s", (model, call, result, problem) => {
  expect(operationProblem(model, ok(0, 1, call, result))).toBe(problem);
});

test.each(["set", "register", "exclusive"] as const)(
  "%s: a history without a response is valid but unchecked",
  (model) => {
    const read = ended("unknown", 0, 1, { op: "read", instance: "a" });
    expect(operationProblem(model, read)).toBeUndefined();
    expect([checkModel(model, []).status, checkModel(model, [read]).status]).toEqual(["unchecked", "unchecked"]);
  },
);

test("quote shortens a service's value and escapes its control characters", () => {
  expect(quote("\u001b[2J\u009b\u202e\n")).toBe(String.raw`"\u001b[2J\u009b\u202e\n"`);
  expect(quote(`${"a".repeat(1_000)}z`)).toBe(`"${"a".repeat(24)}…${"a".repeat(11)}z"`);
});
