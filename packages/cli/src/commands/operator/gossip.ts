import { randomBytes } from "node:crypto";
import { command } from "../../command.ts";
import { print } from "../../output/print.ts";

export const generate = command({
  usage: "operator gossip keyring generate",
  description: `Generates a key for the server.encrypt option. The servers of a region use it to authenticate each
  other.`,
  flags: {},
  maxNames: 0,
  run() {
    print(randomBytes(32).toString("base64"));
    return Promise.resolve(0);
  },
});
