// A proxy before an agent that records each exchange, and makes the client repeat each write that has a key.
import { request as forward, type IncomingHttpHeaders, type IncomingMessage } from "node:http";
import { buffer } from "node:stream/consumers";
import { type LoopbackServer, serve } from "../../integrations/loopback.ts";

export interface Response {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** Grows while a stream is open. */
  readonly chunks: Buffer[];
}

export interface Exchange {
  readonly method: string;
  readonly url: URL;
  readonly body: string;
  readonly response: Response;
  /** For a repeated write: the response to its first attempt, which the client never got. */
  readonly dropped?: Response | undefined;
}

export const textOf = ({ chunks }: Response): string => Buffer.concat(chunks).toString();

/** Appends to `exchanges`. If a repeat fails, the client gets the dropped response, so that one run finds all failures. */
export function recordingProxy(agent: string, exchanges: Exchange[]): Promise<LoopbackServer> {
  const droppedByKey = new Map<string, Response>();
  return serve(async (incoming, outgoing) => {
    const { method = "", url: path = "", headers } = incoming;
    const [url, body] = [new URL(path, agent), await buffer(incoming)];
    const upstream = forward(url, { method, headers, agent: false }, (reply) => {
      relay(reply).catch(() => outgoing.destroy());
    });
    upstream.on("error", () => outgoing.destroy()).end(body);
    outgoing.on("close", () => upstream.destroy());

    async function relay(reply: IncomingMessage): Promise<void> {
      const key = method === "GET" ? undefined : headers["idempotency-key"]?.toString();
      const dropped = droppedByKey.get(key ?? "");
      const response: Response = { status: reply.statusCode ?? 0, headers: reply.headers, chunks: [] };
      const record = () => exchanges.push({ method, url, body: body.toString(), response, dropped });
      if (key === undefined) {
        record();
        outgoing.writeHead(response.status, response.headers).flushHeaders();
        for await (const chunk of reply) {
          response.chunks.push(chunk);
          outgoing.write(chunk);
        }
        outgoing.end();
        return;
      }
      response.chunks.push(await buffer(reply));
      record();
      if (dropped === undefined && response.status < 300) {
        droppedByKey.set(key, response);
        outgoing.destroy();
        return;
      }
      const sent = response.status < 300 ? response : (dropped ?? response);
      outgoing.writeHead(sent.status, sent.headers).end(Buffer.concat(sent.chunks));
    }
  });
}
