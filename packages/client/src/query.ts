/** Something that a template reads. Those of one name are the same thing. */
export interface Query<T = unknown> {
  /** Shown to users while there is no answer. */
  readonly name: string;
  /** Resolves when it has changed after `index`, or some time has passed; 0: at once. */
  fetch(index: number, signal: AbortSignal): Promise<{ readonly index: number; readonly value: T }>;
}
