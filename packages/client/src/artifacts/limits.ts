/** The limits on each artifact. */
export interface Limits {
  readonly timeoutMs: number;
  readonly downloadBytesMax: number;
  /** Applies to the content of an archive. */
  readonly unpackedBytesMax: number;
  /** The maximum number of entries in an archive. */
  readonly filesMax: number;
}

export const LIMITS: Limits = {
  timeoutMs: 30 * 60_000,
  downloadBytesMax: 100 * 2 ** 30,
  unpackedBytesMax: 100 * 2 ** 30,
  filesMax: 4096,
};
