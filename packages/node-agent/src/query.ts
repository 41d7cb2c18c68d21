/** A data source of a template. Queries with the same name are interchangeable. */
export interface Query<T = unknown> {
  /** Shown to users while a template waits for the value. */
  readonly name: string;
  /** A blocking query: resolves after a change past `index`, or after a wait time. With index 0 it does not block. */
  fetch(index: number, signal: AbortSignal): Promise<{ readonly index: number; readonly value: T }>;
  /** Reads the current value without side effects. Only queries to Steppe's own servers support this. */
  peek?(signal: AbortSignal): Promise<T>;
  /** Whether Vault revokes the value when it revokes the token that read it. */
  endsWithToken?(value: T): boolean;
}

/** The service rejected a query. Before a task starts, outages are retried indefinitely, but rejections are not. */
export class Refusal extends Error {}
