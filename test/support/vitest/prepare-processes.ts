// Runs once before the suites on real processes.
import { existsSync } from "node:fs";
import { steppeCommand } from "@steppe/cluster/command";
import { findNatsServer } from "@steppe/runtime/nats-binary";

export async function setup(): Promise<void> {
  // Clusters would otherwise fall back to the embedded log, and pass without having tested NATS.
  if (!existsSync(findNatsServer() ?? "")) {
    throw new Error("nats-server was not found. Run `npm run setup`, put it on the PATH, or set NATS_SERVER.");
  }
  // Builds the command, so that test files that start together do not each build it.
  await steppeCommand();
}
