import { suspendCluster, takeDown } from "@steppe/cluster";
import { argumentsOf } from "./arguments.ts";
import { print } from "./print.ts";

export async function down(args: readonly string[]): Promise<number> {
  const { folder, flags } = argumentsOf(args, { keep: "switch", json: "switch" });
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
}
