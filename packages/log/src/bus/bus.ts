/**
 * Messaging between the servers and workers of one region: at-most-once delivery, no ordering across subjects, no
 * persistence. Data that must not be lost goes through the log instead.
 *
 * Subjects are relative (`broker.dequeue`); the bus adds the region's prefix.
 */
export interface RegionBus {
  publish(subject: string, payload: Uint8Array): void;
  /** Rejects with `BusError`: "no-responders" at once when nobody serves the subject, else "timeout". */
  request(subject: string, payload: Uint8Array, timeoutMs: number, signal?: AbortSignal): Promise<Uint8Array>;
  /** `handle` sees every message until the signal aborts. */
  subscribe(subject: string, handle: (payload: Uint8Array) => void, signal: AbortSignal): void;
  /** Serves requests until the signal aborts. If `handle` rejects, no response is sent and the caller times out. */
  serve(subject: string, handle: (payload: Uint8Array) => Promise<Uint8Array>, signal: AbortSignal): void;
  close(): Promise<void>;
}

export class BusError extends Error {
  readonly code: "no-responders" | "timeout" | "closed";

  constructor(code: "no-responders" | "timeout" | "closed", message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = "BusError";
    this.code = code;
  }
}

/** Throws unless `subject` is valid on both the local and the NATS bus: dot-separated tokens, no wildcards. */
export function checkSubject(subject: string): void {
  if (!/^[^\s.*>]+(\.[^\s.*>]+)*$/.test(subject)) throw new Error(`invalid bus subject: ${JSON.stringify(subject)}`);
}
