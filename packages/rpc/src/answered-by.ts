// Which server gave a response or an error that came over gRPC. Neither has a field for that.
import type { Answerer } from "@steppe/proto";

const answerers = new WeakMap<object, Answerer>();

export function markAnswered<Answer extends object>(answer: Answer, by: Answerer | undefined): Answer {
  if (by !== undefined) answerers.set(answer, by);
  return answer;
}

/** Undefined if `answer` comes from this process. */
export function answeredBy(answer: unknown): Answerer | undefined {
  return answerers.get(answer as object);
}
