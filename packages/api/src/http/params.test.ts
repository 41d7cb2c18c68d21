import { describe, expect, it } from "vitest";
import { allValues, boolParam, intParam, parseParams } from "./params.ts";

describe("parseParams", () => {
  const cases: [string, Record<string, string>][] = [
    ["", {}],
    ["a=1&b=2", { a: "1", b: "2" }],
    ["stale&a=", { stale: "", a: "" }],
    ["a=1&a=2", { a: "1" }],
    ["a=x+y%20z%2Fw", { a: "x y z/w" }],
    ["a=b=c", { a: "b=c" }],
    ["&&a=1&", { a: "1" }],
    ["__proto__=x", { ["__proto__"]: "x" }],
  ];
  it.each(cases)("%s", (text, expected) => {
    expect(Object.entries(parseParams(text))).toEqual(Object.entries(expected));
  });
});

describe("a malformed parameter is rejected with an error that names it", () => {
  it.each([
    ["a=1&namespace=caf%E9", 'Invalid query parameter "namespace=caf%E9": it is not encoded in UTF-8'],
    ["caf%E9=1", "not encoded in UTF-8"],
    ["a=%zz&b=1", 'Invalid query parameter "a=%zz": a percent sign must be encoded as %25'],
    ["a=100%", "a percent sign must be encoded as %25"],
    ["a=1;b=2&c=3", 'Invalid query parameter "a=1;b=2": a semicolon must be encoded as %3B'],
  ])("%s", (text, message) => {
    expect(() => parseParams(text)).toThrow(message);
    expect(() => allValues(text, "other")).toThrow(message);
  });
});

describe("write parameters", () => {
  it("a boolean accepts Go's spellings, and is false if absent or empty", () => {
    expect(boolParam(parseParams(""), "purge")).toBe(false);
    expect(boolParam(parseParams("purge="), "purge")).toBe(false);
    expect(boolParam(parseParams("purge=T"), "purge")).toBe(true);
    expect(boolParam(parseParams("purge=0"), "purge")).toBe(false);
  });

  it("an integer that is out of range is rejected", () => {
    expect(intParam(parseParams("n=-3"), "n")).toBe(-3);
    expect(() => intParam(parseParams("n=99999999999999999999"), "n")).toThrow("value out of range");
  });
});
