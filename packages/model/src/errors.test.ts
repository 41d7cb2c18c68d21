import { describe, expect, it } from "vitest";
import { type ErrorCode, GRPC_STATUS, HTTP_STATUS, isErrorCode, SteppeError } from "./errors.ts";

const codes = Object.keys(HTTP_STATUS) as ErrorCode[];

describe("error codes", () => {
  it("the HTTP and gRPC mappings have the same codes", () => {
    expect(Object.keys(GRPC_STATUS).sort()).toEqual([...codes].sort());
  });

  it("queued maps to HTTP 202", () => expect(HTTP_STATUS.queued).toBe(202));

  it.each(codes.filter((code) => code !== "queued"))("%s maps to an error status in HTTP and gRPC", (code) => {
    expect(HTTP_STATUS[code]).toBeGreaterThanOrEqual(400);
    expect(HTTP_STATUS[code]).toBeLessThan(600);
    expect(GRPC_STATUS[code]).toBeGreaterThan(0);
    expect(GRPC_STATUS[code]).toBeLessThanOrEqual(16);
  });

  it("isErrorCode accepts only listed codes, and no inherited property names", () => {
    expect(codes.every(isErrorCode)).toBe(true);
    expect(["", "toString", "constructor", "nope"].some(isErrorCode)).toBe(false);
  });

  it("a SteppeError keeps its code, message and cause", () => {
    const cause = new Error("inner");
    const error = new SteppeError("no-quorum", "region has no quorum", { cause });
    expect(error).toMatchObject({ name: "SteppeError", code: "no-quorum", message: "region has no quorum", cause });
  });
});
