// Runs a single TCP, HTTP or gRPC probe for a service check.
import type { IncomingMessage } from "node:http";
import { type ClientHttp2Session, connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { joinAddress } from "@steppe/model";
import { readBody } from "@steppe/runtime/http-reply";
import { requestOutside } from "@steppe/runtime/http-request";
import type { Question } from "./check-plan.ts";

export interface ProbeResult {
  readonly ok: boolean;
  /** Consul's "warning" status, between passing and critical. The service still receives traffic. */
  readonly isWarning?: boolean;
  readonly output: string;
  /** The HTTP status code, or 0 if there was no HTTP response. */
  readonly statusCode: number;
}

export type NetworkQuestion = Exclude<Question, { kind: "script" }>;

/** Never rejects. If `signal` aborts, the result is a failure. */
export type Probe = (question: Question, timeoutMs: number, signal: AbortSignal) => Promise<ProbeResult>;
export type NetworkProbe = (question: NetworkQuestion, timeoutMs: number, signal: AbortSignal) => Promise<ProbeResult>;

/** Bytes of a failing reply's body that are kept. */
const OUTPUT_MAX = 3 * 1024;

export const probeNetwork: NetworkProbe = async (question, timeoutMs, signal) => {
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
  try {
    return await PROBES[question.kind](question as never, deadline);
  } catch (error) {
    const why = deadline.aborted ? `timed out after ${timeoutMs} ms` : (error as Error).message;
    const output = question.kind === "http" ? `nomad: ${why}` : `dial tcp ${question.host}:${question.port}: ${why}`;
    return { ok: false, output, statusCode: 0 };
  }
};

const PROBES = { tcp: probeTcp, http: probeHttp, grpc: probeGrpc } as const;

function probeTcp({ host, port }: NetworkQuestion, signal: AbortSignal): Promise<ProbeResult> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port });
    const stop = () => socket.destroy(new Error("aborted"));
    signal.addEventListener("abort", stop, { once: true });
    socket.once("error", reject);
    socket.once("close", () => signal.removeEventListener("abort", stop));
    socket.once("connect", () => {
      resolve({ ok: true, output: "nomad: tcp ok", statusCode: 0 });
      socket.destroy();
    });
  });
}

async function probeHttp(question: Question & { kind: "http" }, signal: AbortSignal): Promise<ProbeResult> {
  const { host, port, path, method, body, verify, serverName, isStrict } = question;
  const origin = `${question.tls ? "https" : "http"}://${joinAddress(host, port)}`;
  // Unwrap single values: Node.js rejects an array for a header that cannot be repeated, such as Host.
  const given = Object.entries(question.headers).map(([name, all]) => [name, all.length === 1 ? all[0] : [...all]]);
  const tls = { rejectUnauthorized: verify, ...(serverName && { servername: serverName }) };
  const request = { method, headers: Object.fromEntries(given), body, signal, tls };
  const reply = await requestOutside(`${origin}${path.startsWith("/") ? "" : "/"}${path}`, request);
  const [statusCode, text] = [reply.statusCode ?? 0, await beginningOf(reply)];
  const ok = statusCode < (isStrict ? 300 : 400);
  const output = statusCode === 200 ? "nomad: http ok" : text;
  return { ok, output, statusCode, ...(isStrict && statusCode === 429 && { isWarning: true }) };
}

async function beginningOf(reply: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of reply as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes >= OUTPUT_MAX) break;
  }
  return Buffer.concat(chunks).subarray(0, OUTPUT_MAX).toString("utf8");
}

const HEALTH_METHOD = "/grpc.health.v1.Health/Check";
/** The protobuf encoding of a `HealthCheckResponse` with the status SERVING. */
const SERVING = Buffer.from([0x08, 0x01]);

/** Uses the gRPC health checking protocol: one unary call, whose request holds only the service name. */
async function probeGrpc(question: NetworkQuestion & { kind: "grpc" }, signal: AbortSignal): Promise<ProbeResult> {
  const { host, port, tls, verify, service } = question;
  const session = connectHttp2(`${tls ? "https" : "http"}://${joinAddress(host, port)}`, {
    rejectUnauthorized: verify,
  });
  const stop = () => session.destroy(new Error("aborted"));
  signal.addEventListener("abort", stop, { once: true });
  try {
    const failed = new Promise<never>((_, reject) => session.once("error", reject));
    const answer = await Promise.race([failed, callHealth(session, service)]);
    return { ok: answer.equals(SERVING), output: answer.equals(SERVING) ? "grpc ok" : "not serving", statusCode: 0 };
  } finally {
    signal.removeEventListener("abort", stop);
    session.destroy();
  }
}

/** Resolves with the response message, stripped of its gRPC framing. */
async function callHealth(session: ClientHttp2Session, service: string): Promise<Buffer> {
  const name = Buffer.from(service);
  const message = name.length === 0 ? name : Buffer.concat([Buffer.from([0x0a, ...varint(name.length)]), name]);
  const head = Buffer.alloc(5);
  head.writeUInt32BE(message.length, 1);
  const headers = { ":method": "POST", ":path": HEALTH_METHOD, "content-type": "application/grpc", te: "trailers" };
  const stream = session.request(headers);
  stream.end(Buffer.concat([head, message]));
  return (await readBody(stream, OUTPUT_MAX)).subarray(head.length);
}

function varint(value: number): number[] {
  return value < 128 ? [value] : [(value % 128) + 128, ...varint(Math.floor(value / 128))];
}
