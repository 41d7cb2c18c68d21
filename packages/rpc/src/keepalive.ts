// Distinguishes a slow link from a dead one, on the calling side. The grpc-js keepalive cannot: its ping queues behind
// the data, and times out.
//
// 1. The server is silent once a ping is unanswered for `SILENT_MS`, or for `STALL_MS` after a transfer (a large
//    message in either direction) last advanced.
// 2. A trickle of bytes does not extend that deadline: a trickle also arrives over a link that is cut in the other
//    direction.
// 3. The connection is congested while a ping is overdue and a transfer advances. Call timeouts exclude that time.
// 4. The pings measure the round trip, and the deadline follows it: see `round-trip.ts`.
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { ClientHttp2Stream, Http2Session } from "node:http2";
import type { Socket } from "node:net";
import type { Clock } from "@steppe/model";
import type { RoundTripEstimator } from "./round-trip.ts";
import { SocketProgress } from "./socket-progress.ts";

/** The ping interval. With `SILENT_MS` and a call of `tick` every 100 ms, it detects a hung server within 3 s. */
const PING_MS = 900;
const SILENT_MS = 1_900;
/**
 * How long a large message may make no progress. A saturated link drops packets and TCP then pauses, so allow all of
 * the 3 s in which a hung server must be detected.
 */
const STALL_MS = PING_MS + SILENT_MS;
/** A ping is overdue when it takes this much longer than the link's round trip. */
const OVERDUE_MS = 500;
const STREAM_BEGINS = "http2.client.stream.created";

export type LinkState =
  | { readonly kind: "clear" }
  | { readonly kind: "silent"; readonly waitedMs: number }
  /** `delayMs` is how long the ping has waited behind a large message, less what earlier calls of `tick` reported. */
  | { readonly kind: "congested"; readonly delayMs: number };

interface Ping {
  /** The time at which the server counts as silent if the ping is still unanswered, without the slack. */
  deadlineMs: number;
  /** The ping's wait up to this time has already been reported in `delayMs`. */
  reportedMs: number;
  isBehindTransfer: boolean;
}

export class Keepalive {
  readonly #progress: SocketProgress;
  readonly #clock: Clock;
  readonly #roundTrip: RoundTripEstimator;
  readonly #probe: (responded: () => void) => void;
  #session: Http2Session | undefined;
  #sentMs = Number.NEGATIVE_INFINITY;
  #unanswered: Ping | undefined;
  #isUploading = false;

  /**
   * `probe` checks the server with a call. It is used where HTTP/2's cheaper ping is unavailable: after a GOAWAY, and
   * on Node 24.0, where `onSession` cannot find the HTTP/2 session.
   */
  constructor(socket: Socket, clock: Clock, roundTrip: RoundTripEstimator, probe: (responded: () => void) => void) {
    this.#clock = clock;
    this.#roundTrip = roundTrip;
    this.#probe = probe;
    this.#progress = new SocketProgress(socket);
    onSession(socket, (session) => {
      this.#session = session;
    });
  }

  /** Called when the server acknowledges progress in receiving a large request. */
  uploadAdvanced(): void {
    this.#isUploading = true;
  }

  /**
   * Sends a ping if one is due, and returns the link's state. `lateMs` is how long this process stalled, which does not
   * count as silence of the server.
   */
  tick(nowMs: number, lateMs: number): LinkState {
    const hasAdvanced = this.#progress.sample() === "transfer" || this.#isUploading;
    this.#isUploading = false;
    const ping = this.#unanswered;
    if (ping === undefined) {
      if (nowMs - this.#sentMs >= PING_MS) this.#ping(nowMs);
      return { kind: "clear" };
    }
    ping.deadlineMs = hasAdvanced ? nowMs + STALL_MS : ping.deadlineMs + lateMs;
    ping.isBehindTransfer ||= hasAdvanced;
    if (hasAdvanced) this.#roundTrip.heard();
    const waitedMs = nowMs - this.#sentMs;
    if (nowMs >= ping.deadlineMs + this.#roundTrip.slackMs) return { kind: "silent", waitedMs };
    if (!ping.isBehindTransfer || waitedMs < OVERDUE_MS + (this.#roundTrip.shortestMs ?? 0)) return { kind: "clear" };
    const delayMs = nowMs - ping.reportedMs;
    ping.reportedMs = nowMs;
    return { kind: "congested", delayMs };
  }

  #ping(nowMs: number): void {
    this.#sentMs = nowMs;
    this.#unanswered = { deadlineMs: nowMs + SILENT_MS, reportedMs: nowMs, isBehindTransfer: false };
    this.#progress.mark();
    const responded = () => {
      this.#unanswered = undefined;
      this.#roundTrip.pinged(this.#clock.monotonicMs() - nowMs);
    };
    if (this.#session === undefined || this.#session.closed || this.#session.destroyed) this.#probe(responded);
    else this.#session.ping((error) => error === null && responded());
  }
}

/**
 * grpc-js does not expose the HTTP/2 session on a socket, but Node publishes each new stream, with its session, on a
 * diagnostics channel.
 */
function onSession(socket: Socket, found: (session: Http2Session) => void): void {
  const wanted = endsOf(socket);
  const look = (message: unknown) => {
    const { session } = (message as { readonly stream: ClientHttp2Stream }).stream;
    if (session === undefined || session.connecting || endsOf(session.socket) !== wanted) return;
    unsubscribe(STREAM_BEGINS, look);
    found(session);
  };
  subscribe(STREAM_BEGINS, look);
  socket.once("close", () => unsubscribe(STREAM_BEGINS, look));
}

function endsOf({ localPort, remoteAddress, remotePort }: Socket): string {
  return `${localPort} ${remoteAddress} ${remotePort}`;
}
