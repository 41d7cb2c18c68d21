// Works through a queue, and commits its offset to the store after each message.
import { connect } from "node:net";
import { createInterface } from "node:readline";

const { NOMAD_REGION, STEPPE_EPOCH, STORE_PASSWORD, STORE_PORT } = process.env;
const store = connect(STORE_PORT, "127.0.0.1");

// Every request carries the epoch, so from the first one on, the store rejects this task's predecessors.
const send = (offset) => store.write(`${STORE_PASSWORD} ${NOMAD_REGION} ${STEPPE_EPOCH} ${offset}\n`);

createInterface(store).on("line", (line) => {
  if (line.startsWith("error")) throw new Error(line);
  // The work. No check of the lease would help here: the machine can freeze between the check and the write.
  setTimeout(send, 100, Number(line) + 1);
});
send("read");
