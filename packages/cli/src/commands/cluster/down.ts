import { suspendCluster, takeDown } from "@steppe/cluster";
import { flag } from "../../flag.ts";
import { clusterCommand, JSON_FLAGS } from "./arguments.ts";
import { print } from "./print.ts";

export const down = clusterCommand({
  usage: "cluster down [options]",
  description: "End the cluster and erase its data.",
  flags: { keep: flag.switch("Keep the data, for the next `up`."), ...JSON_FLAGS },
  async run({ folder, flags }) {
    if (flags.keep) {
      await suspendCluster(folder);
      return print(flags, { kept: folder }, [
        `The cluster is stopped, and its data are kept in ${folder}. \`steppe cluster up\` resumes it.`,
      ]);
    }
    const left = await takeDown(folder);
    if (left.length === 0) return print(flags, {}, ["The cluster is down, and its data are removed."]);
    return print(flags, { left }, [
      "The cluster is down.",
      `Left in ${folder}, because Steppe did not create them or may not remove them: ${left.join(", ")}`,
    ]);
  },
});
