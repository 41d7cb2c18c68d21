// Responds with the number of products, from whichever Redis in DATABASES answers first.
import { once } from "node:events";
import { createServer } from "node:http";
import { connect } from "node:net";

const TIMEOUT_MS = 1_000;

async function countProducts(host) {
  const socket = connect({ host, port: 6379, signal: AbortSignal.timeout(TIMEOUT_MS) });
  socket.write("SCARD products\r\n");
  const [reply] = await once(socket, "data").finally(() => socket.destroy());
  if (!String(reply).startsWith(":")) throw new Error(String(reply));
  return Number(reply.subarray(1));
}

createServer(async (_request, response) => {
  try {
    response.end(`${await Promise.any(process.env.DATABASES.split(",").map(countProducts))} products\n`);
  } catch {
    response.writeHead(503).end("no database responds\n");
  }
}).listen(8080, () => console.log("the shop listens on port 8080"));
