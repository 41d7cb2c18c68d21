// A word that a restore or a log rebuild keeps or discards, and where the tests look for it.
import type { ClusterProcess } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { type Answer, call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

/** Longer than `DEADLINE_MS`, so that a query that is not woken fails. */
export const WAIT = "wait=10m";

export async function ok(
  method: string,
  { http }: ClusterProcess,
  path: string,
  body?: unknown,
): Promise<Answer<Json>> {
  return await eventually(`${method} ${path}`, async () => {
    const answer = await call(method, `${http}/v1/${path}`, body);
    expect(answer.status, answer.text).toBe(200);
    return answer;
  });
}

/** Sets a variable, and the tag of a job's service, which changes in place. */
export async function setWord(server: ClusterProcess, word: string): Promise<void> {
  await ok("PUT", server, "var/nomad/jobs/web", { Items: { word } });
  const Job = mockTaskJob("web", { group: { Services: [{ Name: "web", Provider: "nomad", Tags: [word] }] } });
  const EmbeddedTmpl = '{{ with nomadVar "nomad/jobs/web" }}{{ .word }}{{ end }}';
  const Templates = [{ EmbeddedTmpl, DestPath: "local/word", ChangeMode: "noop" }];
  Object.assign(Job.TaskGroups[0]?.Tasks[0] ?? {}, { Templates });
  await ok("PUT", server, "job/web", { Job });
}

/** Waits until the node's rendered template and its service tag both show `word`. */
export async function expectOnNode(server: ClusterProcess, node: ClusterProcess, word: string): Promise<void> {
  await eventually(`the node has ${word}`, async () => {
    const [{ ID }, ...others] = (await ok("GET", server, "job/web/allocations")).body;
    expect(others).toEqual([]);
    const file = await call("GET", `${node.http}/v1/client/fs/cat/${ID}?path=task/local/word`);
    expect(file.text).toBe(word);
    expect((await ok("GET", server, "service/web")).body).toMatchObject([{ Tags: [word] }]);
  });
}

/** A query with an earlier index returns at once, and a query with the new, larger index blocks again. */
export async function expectNewIndex(agent: ClusterProcess, before: number, word: string): Promise<void> {
  const path = "var/nomad/jobs/web?region=us";
  const { body, index } = await ok("GET", agent, `${path}&index=${before}&${WAIT}`);
  expect(body.Items).toEqual({ word });
  expect(index).toBeGreaterThan(before);
  const next = ok("GET", agent, `${path}&index=${index}&${WAIT}`);
  await ok("PUT", agent, "var/other?region=us", { Items: { word } });
  const { ModifyIndex } = (await ok("PUT", agent, path, { Items: { word } })).body;
  expect((await next).index).toBe(ModifyIndex);
}
