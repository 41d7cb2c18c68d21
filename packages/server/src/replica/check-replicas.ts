import type { Files, Logger } from "@steppe/model";
import type { ServerSettings } from "../settings.ts";
import { serverFolder } from "./operator-files.ts";

/**
 * Throws when a new server expects peers but has the embedded log, which cannot be shared. One that already has data
 * only warns, since earlier versions accepted this configuration. Must run before the log's file is created.
 */
export async function refuseExpectedPeers(
  { server, dataDir }: ServerSettings,
  files: Files,
  logger: Logger,
): Promise<void> {
  if ((server.bootstrapExpect ?? 1) <= 1) return;
  const problem =
    `server.bootstrap_expect is ${server.bootstrapExpect}, but without a nats block this server keeps a log of its own ` +
    "and shares no state with other servers. To replicate, run NATS with JetStream and give every server " +
    'nats { servers = ["nats://HOST:4222"] }; to run a single server, set bootstrap_expect = 1';
  if (((await files.size(`${serverFolder(dataDir)}/log.db`)) ?? 0) === 0) throw new Error(problem);
  const move = 'To move its data to NATS, run "steppe operator snapshot save" here and restore the file there';
  logger.warn({}, `${problem}. This server starts alone because it already has data. ${move}`);
}
