import { setTimeout as sleep } from "node:timers/promises";
import { API_VERSION, STEPPE_VERSION } from "@steppe/model/version";
import { createClock, followLoad } from "@steppe/runtime";
import { saveCodeCache } from "@steppe/runtime/code-cache";
import { type Agent, startAgent } from "./agent.ts";
import { announce } from "./announce.ts";
import type { LoadedConfig } from "./config/index.ts";
import { RemovedError } from "./joined/removed-error.ts";
import { createLogger } from "./logger.ts";
import { onHangup, untilSignalled } from "./signals.ts";
import { warmUp } from "./warm-up.ts";

/**
 * Runs an agent until SIGINT, SIGTERM or a fatal error, and resolves with the exit code.
 * `read` loads the configuration, at startup and at each reload.
 */
export async function runAgent(read: () => Promise<LoadedConfig>): Promise<number> {
  // Remember a SIGHUP that arrives during startup: the files may have changed just after they were read.
  let owesReload = false;
  process.once("SIGHUP", () => {
    owesReload = true;
  });
  const { config, warnings, files } = await read();
  const logger = await createLogger(config.logLevel, config.logJson);
  for (const warning of warnings) logger.warn(warning);
  logger.info(
    { version: STEPPE_VERSION, api: API_VERSION, files, region: config.region, name: config.name },
    "starting agent",
  );
  const fatal = Promise.withResolvers<Error>();
  const signalled = untilSignalled(logger);
  const reread = async () => (await read()).config;
  const reloadable = Promise.withResolvers<Agent["reload"]>();
  const start = async () => {
    const { enabled, warmUpMs } = config.server;
    if (enabled && warmUpMs > 0) {
      const jobs = await warmUp(warmUpMs, createClock());
      logger.info({ jobs }, "warmed up");
    }
    return await startAgent(config, logger, fatal.resolve, reread, reloadable.resolve);
  };
  const started = start();
  onHangup(logger, async () => await (await reloadable.promise)(), owesReload);
  const agent = await Promise.race([started, signalled, fatal.promise]);
  if (agent instanceof Error) {
    logger.error({ err: agent }, "fatal error; stopping the agent");
    return exitCodeOf(agent);
  }
  if (typeof agent === "string") {
    // Signalled during startup. The agent is still waiting for its region's log, so it has nothing to hand over.
    logger.info("agent stopped");
    return 0;
  }
  const role = [agent.server && "server", agent.client && "client"].filter((it) => it !== undefined);
  const log = agent.server?.opened.settings.kind;
  announce(logger, { http: agent.http, rpc: agent.rpc, role, log, node: agent.client?.nodeId }, "agent started");
  saveCodeCache();
  void Promise.all([caughtUp(agent), sleep(FIRST_WORK_MS, undefined, { ref: false })]).then(followLoad);
  const end = await Promise.race([signalled, fatal.promise]);
  if (typeof end !== "string") logger.error({ err: end }, "fatal error; stopping the agent");
  else if (config.leavesOn.includes(end)) {
    if (config.client.drainOnShutdown !== undefined) await agent.client?.drain(config.client.drainOnShutdown);
    await agent.leave();
  }
  await agent.close();
  logger.info("agent stopped");
  return typeof end === "string" ? 0 : exitCodeOf(end);
}

function exitCodeOf(error: Error): number {
  return error instanceof RemovedError ? RemovedError.EXIT_CODE : 1;
}

/** An agent's first election, connections and heartbeats still belong to its start. */
const FIRST_WORK_MS = 2_000;
const LOADING_MAX_MS = 60_000;

/** Waits until the server has applied its whole log, which may be after it starts serving. Never rejects. */
async function caughtUp({ server }: Agent): Promise<void> {
  if (server === undefined) return;
  const { applier, freshness } = server.opened.replica;
  const signal = AbortSignal.timeout(LOADING_MAX_MS);
  try {
    await applier.waitFor(await freshness.lastIndex(signal), signal);
  } catch {
    // The server is stopping, or its log is not responding, so there is nothing to wait for.
  }
}
