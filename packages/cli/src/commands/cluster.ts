import { NoCluster, reap } from "@steppe/cluster";
import { down } from "./cluster/down.ts";
import { logs } from "./cluster/logs.ts";
import { OPERATIONS_HELP, runOperation } from "./cluster/operations.ts";
import { status } from "./cluster/status.ts";
import { holder, up } from "./cluster/up.ts";
import { UP_HELP } from "./cluster/up-flags.ts";

export const usage: string = `Usage: steppe cluster <command> [options]

  Runs several regions on this machine, as processes or in containers, and breaks them on purpose.

  up                     Start a cluster, or resume the one that was stopped, and leave it running.
${UP_HELP}
    -fresh               First erase the cluster that is there, running or stopped.
  status                 Show parts, leaders and faults. Exits with 3 when something is broken.
  logs [NAME] [-f]       Print the log of a part, a region or all; -f follows it.
  down                   End the cluster and erase its data.
    -keep                Keep the data, for the next \`up\`.

${OPERATIONS_HELP}

  -json                  Print JSON.
  -dir DIR               A new or empty folder for data and logs; another folder is another cluster.

  Exit codes: 0 done; 1 not done; 2 no cluster is up.`;

/** `hold` and `reap` are run by Steppe itself. */
const COMMANDS = new Map(Object.entries({ up, status, logs, down, hold: holder, reap: reaper }));

export async function run([command = "", ...args]: readonly string[]): Promise<number> {
  try {
    return await (COMMANDS.get(command)?.(args) ?? runOperation(command, args));
  } catch (error) {
    if (!(error instanceof NoCluster)) throw error;
    process.stderr.write(`steppe cluster: ${error.message}\n`);
    return 2;
  }
}

async function reaper([folder, logFolder]: readonly string[]): Promise<number> {
  if (folder === undefined) throw new NoCluster();
  await reap(folder, logFolder);
  return 0;
}
