import { randomBytes } from "node:crypto";
import { command } from "../../command.ts";
import { print } from "../../output/print.ts";

export const generate = command({
  usage: "operator gossip keyring generate",
  description: "Prints a new key for server.encrypt, by which the servers of a region know each other.",
  flags: {},
  maxNames: 0,
  run() {
    print(randomBytes(32).toString("base64"));
    return Promise.resolve(0);
  },
});
