// Requests that the tests of wrapping keys share.
import type { ClusterProcess } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { call, type Json } from "../support/api.ts";

export const OLD_KEY = Buffer.alloc(32, "old").toString("base64");
export const NEW_KEY = Buffer.alloc(32, "new").toString("base64");

export type Server = Pick<ClusterProcess, "http">;

export async function ok({ http }: Server, method: string, path: string, body?: object): Promise<Json> {
  const answer = await call(method, `${http}/v1/${path}`, body);
  expect(answer.status, `${method} ${path}: ${answer.text}`).toBeLessThan(300);
  return answer.body;
}

export const write = (server: Server, path: string, word: string) =>
  ok(server, "PUT", `var/${path}`, { Items: { word } });
export const read = async (server: Server, path: string): Promise<string> =>
  (await ok(server, "GET", `var/${path}`)).Items.word;

export async function expectHealth({ http }: Server, status: number, message: RegExp): Promise<void> {
  await eventually(`health says ${message}`, async () => {
    const health = await call("GET", `${http}/v1/agent/health?type=server`);
    expect([health.status, JSON.parse(health.text).server.message]).toEqual([status, expect.stringMatching(message)]);
  });
}
