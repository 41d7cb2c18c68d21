// Which server of another region gave a response or an error. The protobuf messages have no field for that.

export interface Answerer {
  readonly region: string;
  /** Undefined behind a relay, which does not say. */
  readonly server: string | undefined;
}

const answerers = new WeakMap<object, Answerer>();

export function markAnswered(answer: object, by: Answerer): void {
  answerers.set(answer, by);
}

/** Undefined unless `answer` came from another region. */
export function answeredBy(answer: unknown): Answerer | undefined {
  return answerers.get(answer as object);
}
