import { type Answer, call, type Json } from "../test/support/api.ts";

/** Blocking queries until `done`. The tests' `watchUntil` pauses between them, which would add to a measured time. */
export async function watch<T = Json>(url: string, done: (body: T) => boolean, timeoutMs: number): Promise<Answer<T>> {
  const endMs = performance.now() + timeoutMs;
  for (let index = 0; ; ) {
    const answer = await call<T>("GET", `${url}${url.includes("?") ? "&" : "?"}index=${index}&wait=5s`);
    if (answer.status === 200 && done(answer.body)) return answer;
    if (performance.now() > endMs) throw new Error(`${url} after ${timeoutMs} ms: ${answer.status} ${answer.text}`);
    index = answer.index;
  }
}
