/** The limits on each artifact. */
export interface Limits {
  readonly timeoutMs: number;
  /** Applies to the download and, separately, to the unpacked content of an archive. */
  readonly bytesMax: number;
  /** The maximum number of entries in an archive. */
  readonly filesMax: number;
}

export const LIMITS: Limits = { timeoutMs: 30 * 60_000, bytesMax: 100 * 2 ** 30, filesMax: 4096 };
