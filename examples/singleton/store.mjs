// Stands in for a database outside the cluster. It keeps the consumer's offset, and the highest epoch that it has seen.
// In SQL, the same guard is: UPDATE offsets SET value = $1, epoch = $2 WHERE epoch <= $2
import { createServer } from "node:net";
import { createInterface } from "node:readline";

let [offset, newest] = [0, 0];

/** A request is a line: the password, the region, the epoch, and a new offset or "read". */
function respond(line) {
  const [password, region, token, value] = line.split(" ");
  const epoch = Number(token);
  if (password !== process.env.PASSWORD) return "error: wrong password";
  if (!(epoch >= newest)) {
    console.log(`rejected offset ${value} from ${region}: epoch ${epoch} is older than ${newest}`);
    return `error: epoch ${epoch} has ended`;
  }
  if (epoch > newest) console.log(`${region} continues at offset ${offset} with epoch ${epoch}`);
  newest = epoch;
  if (value !== "read") offset = Number(value);
  return offset;
}

const server = createServer((socket) => {
  createInterface(socket)
    .on("line", (line) => socket.write(`${respond(line)}\n`))
    .on("error", () => socket.destroy());
  // A consumer that is killed resets its connection.
  socket.on("error", () => undefined);
});
server.listen(process.argv[2] ?? 7400, "127.0.0.1", () => console.log(`listening on port ${server.address().port}`));
