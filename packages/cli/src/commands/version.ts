import { API_VERSION, STEPPE_VERSION } from "@steppe/model/version";
import { command } from "../command.ts";

export const version = command({
  usage: "version",
  description: "Prints the versions of Steppe, of the Nomad API that it implements, and of Node.js.",
  flags: {},
  keepUnknown: true,
  async run() {
    process.stdout.write(`Steppe v${STEPPE_VERSION}\nNomad API v${API_VERSION}\nNode ${process.version}\n`);
    return 0;
  },
});
