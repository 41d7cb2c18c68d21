// What was observed of one run of a project, in terms that do not depend on the run.

export interface Fact {
  readonly value: string;
  /** What a warning would have to name to explain another value. */
  readonly subnet?: string | undefined;
  readonly service?: string | undefined;
  readonly externalVolume?: string | undefined;
  /** Where the file is on the host, and the source of the read-only mount that shows the file. */
  readonly hostPath?: string | undefined;
  readonly readOnlySource?: string | undefined;
}

/** By observer, topic and subject, such as `web-1 dns db`. */
export type Facts = Map<string, Fact>;

export interface Difference {
  readonly key: string;
  readonly topic: string;
  readonly expected: Fact | undefined;
  readonly actual: Fact | undefined;
}

export function differences(expected: Facts, actual: Facts): Difference[] {
  return [...new Set([...expected.keys(), ...actual.keys()])]
    .sort()
    .map((key) => ({ key, topic: key.split(" ")[1] ?? "", expected: expected.get(key), actual: actual.get(key) }))
    .filter((it) => it.expected?.value !== it.actual?.value);
}

export function describe({ key, expected, actual }: Difference): string {
  return `${key}: expected ${expected?.value ?? "nothing"}, got ${actual?.value ?? "nothing"}`;
}
