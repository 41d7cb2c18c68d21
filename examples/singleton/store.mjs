// Stands in for a database outside the cluster. It keeps the consumer's offset, and the highest epoch that it has seen.
// In SQL, the same guard is: UPDATE offsets SET value = $1, epoch = $2 WHERE epoch <= $2
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

let [offset, newest] = [0, 0];

const server = createServer(async (request, response) => {
  const body = await text(request).catch(() => undefined);
  if (body === undefined) return;
  const { authorization, region } = request.headers;
  const epoch = Number(request.headers.epoch);
  if (authorization !== process.env.PASSWORD) return response.writeHead(401).end("wrong password");
  if (!(epoch >= newest)) {
    console.log(
      `rejected offset ${body} from ${region}: epoch ${epoch} is older than ${newest}; the offset stays ${offset}`,
    );
    return response.writeHead(409).end(`epoch ${epoch} has ended`);
  }
  if (epoch > newest) console.log(`${region} continues at offset ${offset} with epoch ${epoch}`);
  newest = epoch;
  if (request.method === "PUT") offset = Number(body);
  response.end(String(offset));
});

// A frozen consumer keeps its connection.
server.keepAliveTimeout = 0;
server.listen(process.argv[2] ?? 7400, "127.0.0.1", () => console.log(`listening on port ${server.address().port}`));
