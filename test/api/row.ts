// The types of conformance tables. README.md in this directory explains how to write rows.

/** `METHOD /path?query`. `$id` and saved variables are substituted, here and in bodies. */
export type RequestLine = `${"GET" | "HEAD" | "PUT" | "POST" | "DELETE" | "PATCH" | "OPTIONS"} /${string}`;

export interface Request {
  readonly line: RequestLine;
  /** Text is sent as it stands, anything else as JSON. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

/** A setup request for a row. Its response must be 2xx. */
export interface Step extends Request {
  /** Maps a variable name to a path in the response (`EvalID`, `0.ID`). Later requests of the row use it as `$name`. */
  readonly save?: Readonly<Record<string, string>>;
  /** The request is repeated as a blocking query until the response's JSON matches this value. */
  readonly until?: unknown;
}

export interface Expected {
  /** 200 where not given. */
  readonly status?: number;
  /** Lower-case names; `null` = must be absent. */
  readonly headers?: Readonly<Record<string, string | RegExp | null>>;
  /** The whole body as text, usually an error message. */
  readonly text?: string | RegExp;
  /**
   * Matched as by `toMatchObject`: objects may have more fields, but lists must have the same length. `a.number` and
   * the other matchers of values.ts stand for values that vary.
   */
  readonly body?: unknown;
  /** Fields that the body, or each item of a list, must have, whatever their value. */
  readonly fields?: readonly string[];
}

export interface Row {
  /** Situation and expectation; the table is the subject. */
  readonly name: string;
  readonly given?: readonly (RequestLine | Step)[];
  readonly request: RequestLine | Request;
  readonly expect: Expected;
  /** Marks an intended difference from Nomad. Such a row is not run against Nomad. */
  readonly differs?: true;
}

export interface Table {
  /** Route group, such as `/v1/job/:id`. */
  readonly subject: string;
  readonly rows: readonly Row[];
}

export function requestOf(given: RequestLine | Step): Step {
  return typeof given === "string" ? { line: given } : given;
}
