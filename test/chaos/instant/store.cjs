// A set that acknowledges a value at once, and writes its buffer every 10 ms. Requests and replies are lines.
const fs = require("node:fs");
const net = require("node:net");
const { createInterface } = require("node:readline");

const { NOMAD_ALLOC_DIR, NOMAD_IP_store, NOMAD_PORT_store, NOMAD_REGION, SHARED } = process.env;
const folder = SHARED || `${NOMAD_ALLOC_DIR}/data`;
const path = `${folder}/values`;
const file = fs.openSync(path, "a");
fs.fsyncSync(fs.openSync(folder));
let buffer = "";

setInterval(() => {
  if (buffer === "") return;
  fs.writeSync(file, buffer);
  fs.fsyncSync(file);
  buffer = "";
}, 10);

const COMMANDS = {
  write(value, reply) {
    buffer += ` ${value}`;
    reply(process.pid);
  },
  read: (_, reply) => reply(fs.readFileSync(path, "utf8") + buffer),
  watch(address, reply) {
    const [host, port] = address.split(":");
    net
      .connect(Number(port), host, () => reply("watching"))
      .on("error", () => {})
      .on("close", () => fs.writeFileSync(`${SHARED}/${NOMAD_REGION} saw ${address} die`, ""));
  },
};

net
  .createServer({ noDelay: true }, (socket) => {
    socket.on("error", () => {});
    const lines = createInterface({ input: socket }).on("error", () => {});
    lines.on("line", (line) => {
      const [command, argument] = line.split(" ");
      COMMANDS[command](argument, (reply) => socket.write(`${reply}\n`));
    });
  })
  .listen(Number(NOMAD_PORT_store), NOMAD_IP_store);
