import { explainNoCluster, NoCluster, reap } from "@steppe/cluster";
import { didYouMean } from "@steppe/model/did-you-mean";
import { type Command, subcommandsOf } from "../command.ts";
import { UsageError } from "../command-line.ts";
import { COMMON_FLAGS } from "./cluster/arguments.ts";
import { down } from "./cluster/down.ts";
import { exec } from "./cluster/exec.ts";
import { logs } from "./cluster/logs.ts";
import { OPERATIONS_HELP, VERBS } from "./cluster/operations.ts";
import { status } from "./cluster/status.ts";
import { daemon, up } from "./cluster/up.ts";

const subcommands = { up, status, logs, exec, down };

/**
 * Only Steppe itself runs `hold`, the cluster's background process, and `reap`, which cleans up after a process that
 * died without closing its cluster.
 */
const COMMANDS = new Map(Object.entries({ ...subcommands, ...VERBS, hold: daemon, reap: { run: reaper } }));

export const cluster: Command = {
  usage: ["cluster <command> [options]", ...Object.values(subcommands).map(({ usage }) => usage)].join("\n"),
  description:
    "Run a multi-region test cluster on this machine, as processes or in containers, and inject faults into it.",
  flags: COMMON_FLAGS,
  subcommands,
  verbs: VERBS,
  epilogue: `${OPERATIONS_HELP}\n\n  Exit codes: 0 success; 1 error; 2 no cluster is running.`,
  async run([command = "", ...args]) {
    if (command === "") throw new UsageError("a subcommand is required");
    const found = COMMANDS.get(command);
    if (found === undefined) {
      const hint = didYouMean(command, subcommandsOf(cluster).keys());
      throw new UsageError(`unknown command ${JSON.stringify(command)}${hint}`);
    }
    try {
      return await found.run(args);
    } catch (error) {
      if (!(error instanceof NoCluster)) throw error;
      process.stderr.write(`steppe cluster: ${await explainNoCluster(error)}\n`);
      return 2;
    }
  },
};

async function reaper([folder, logFolder]: readonly string[]): Promise<number> {
  if (folder === undefined) throw new NoCluster();
  await reap(folder, logFolder);
  return 0;
}
