// A server with nothing of Steppe in it: fastify, nats.js and grpc-js make the round trips that a request cannot do
// without. Arguments: a NATS URL, a subject of a stream, a file to sync, and the gRPC address of another such server.
import { open } from "node:fs/promises";
import { setImmediate as nextTurn } from "node:timers/promises";
import { promisify } from "node:util";
import { Client, credentials, Server, ServerCredentials, type ServerDuplexStream } from "@grpc/grpc-js";
import { connect, headers } from "@nats-io/transport-node";
import Fastify from "fastify";

const [natsUrl = "", subject = "", path = "", otherAddress] = process.argv.slice(2);
/** As long as the answer for the job that the other rows read. */
const JOB = JSON.stringify({ text: "x".repeat(2_700) });
const same = (bytes: Buffer): Buffer => bytes;

const nats = await connect({ servers: natsUrl, noAsyncTraces: true });
const journal = await open(path, "a");
const neverLast = headers();
neverLast.set("Nats-Expected-Last-Sequence", String(Number.MAX_SAFE_INTEGER));

const askLog = batched(() => nats.request(subject, "", { timeout: 10_000, headers: neverLast }));
const append = batched(async (bodies) => {
  const entry = bodies.join("");
  await nats.request(subject, entry, { timeout: 10_000 });
  await journal.write(entry);
  await journal.datasync();
});
const forward = otherAddress === undefined ? undefined : forwardTo(otherAddress);

const app = Fastify();
app.get("/read", () => askLog("").then(() => JOB));
app.get("/forward", () => forward?.("").then(() => JOB));
app.addContentTypeParser("*", { parseAs: "string" }, (_, body, done) => done(null, body));
app.put("/v1/jobs", ({ body }) => append(String(body)).then(() => "{}"));
const http = await app.listen({ host: "127.0.0.1", port: 0 });
console.log(JSON.stringify({ msg: "started", http, grpc: await serveGrpc() }));

/** The calls of one turn of the event loop are sent together. */
function batched(send: (items: readonly string[]) => Promise<unknown>): (item: string) => Promise<unknown> {
  let items: string[] = [];
  let sent: Promise<unknown>;
  return (item) => {
    if (items.push(item) === 1) {
      sent = nextTurn().then(() => {
        const batch = items;
        items = [];
        return send(batch);
      });
    }
    return sent;
  };
}

/** One stream, on which a message is the number of reads, and its answer that many jobs. */
function forwardTo(address: string): (item: string) => Promise<unknown> {
  const waiting: ((jobs: Buffer) => void)[] = [];
  const stream = new Client(address, credentials.createInsecure()).makeBidiStreamRequest("/Bare/Read", same, same);
  stream.on("data", (jobs: Buffer) => waiting.shift()?.(jobs));
  return batched(({ length }) => {
    stream.write(Buffer.from(String(length)));
    return new Promise((resolve) => waiting.push(resolve));
  });
}

async function serveGrpc(): Promise<string> {
  const server = new Server();
  const answer = (call: ServerDuplexStream<Buffer, Buffer>): void => {
    call.on("data", (count: Buffer) => call.write(Buffer.from(JOB.repeat(Number(count)))));
  };
  server.register("/Bare/Read", answer, same, same, "bidi");
  return `127.0.0.1:${await promisify(server.bindAsync.bind(server))("127.0.0.1:0", ServerCredentials.createInsecure())}`;
}
