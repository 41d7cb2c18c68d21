// Tells a slow link from a dead one, on the calling side. grpc-js cannot: its ping waits behind the data, and times out.
//
// 1. The server is silent once a ping is unanswered for `SILENT_MS`, or for as long as a transfer takes plus `STALL_MS`.
// 2. A trickle is no excuse for a missing response: it also arrives over a link that is cut in the other direction.
// 3. The connection is congested while a ping is overdue and a transfer advances. Calls are not charged for that time.
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { ClientHttp2Stream, Http2Session } from "node:http2";
import type { Socket } from "node:net";
import { SocketProgress } from "./socket-progress.ts";

/** With `SILENT_MS` and the channel's ticks, at most 3 s until a server that has hung is found. */
const PING_MS = 900;
const SILENT_MS = 1_900;
/** A saturated link drops packets, and TCP then pauses. It gets all of the 3 s. */
const STALL_MS = PING_MS + SILENT_MS;
/** Above the round trip of the longest lines. */
const OVERDUE_MS = 500;
const STREAM_BEGINS = "http2.client.stream.created";

export type LinkState =
  | { readonly kind: "clear" | "silent" }
  /** `delayMs`: how much longer than at the previous tick a response has waited behind the transfer. */
  | { readonly kind: "congested"; readonly delayMs: number };

interface Ping {
  /** When the server counts as silent. */
  deadlineMs: number;
  /** Its wait has been reported as a delay up to this time. */
  reportedMs: number;
  isBehindTransfer: boolean;
}

export class Keepalive {
  readonly #progress: SocketProgress;
  readonly #probe: (responded: () => void) => void;
  #session: Http2Session | undefined;
  #sentMs = Number.NEGATIVE_INFINITY;
  #unanswered: Ping | undefined;
  #isUploading = false;

  /** `probe` replaces HTTP/2's cheaper ping after a GOAWAY, and on Node 24.0, which does not announce streams. */
  constructor(socket: Socket, probe: (responded: () => void) => void) {
    this.#probe = probe;
    this.#progress = new SocketProgress(socket);
    onSession(socket, (session) => {
      this.#session = session;
    });
  }

  /** The server says that it is receiving a large message. */
  uploadAdvanced(): void {
    this.#isUploading = true;
  }

  /** `lateMs`: for how long this process did not run, which is not the server's silence. */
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
    if (nowMs >= ping.deadlineMs) return { kind: "silent" };
    if (!ping.isBehindTransfer || nowMs - this.#sentMs < OVERDUE_MS) return { kind: "clear" };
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
    };
    if (this.#session === undefined || this.#session.closed || this.#session.destroyed) this.#probe(responded);
    else this.#session.ping((error) => error === null && responded());
  }
}

/** grpc-js does not expose the HTTP/2 session on a socket, but Node announces each stream that begins. */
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
