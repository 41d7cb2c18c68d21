// The loop of `job run -watch`. A round builds and deploys, and a save ends the current round wherever it stands.
import { once } from "node:events";
import { existsSync } from "node:fs";
import { messageOf } from "@steppe/model/text";
import { Build, listed } from "./build.ts";
import { WatchedFiles } from "./watched-files.ts";

export interface Rounds {
  readonly paths: readonly string[];
  readonly ignored: readonly string[];
  readonly build: string | undefined;
  /** Calls `willRead` for each further file to watch. */
  deploy(signal: AbortSignal, willRead: (path: string) => void): Promise<void>;
  say(text: string): void;
  warn(text: string): void;
}

/** Resolves once `stop` has aborted and the build's processes have ended. */
export async function runRounds(rounds: Rounds, stop: AbortSignal): Promise<void> {
  const { say, warn } = rounds;
  let round = new AbortController();
  const changed = (paths: readonly string[]) => {
    const saved = build?.savesAmong(paths) ?? paths;
    if (saved.length === 0 || round.signal.aborted) return;
    say(`${listed(saved)} changed`);
    round.abort();
  };
  const files = new WatchedFiles(rounds.ignored, { changed, warn });
  const build = rounds.build ? new Build(rounds.build, { checkFiles: () => files.check(), say }) : undefined;
  for (const path of rounds.paths) {
    files.add(path);
    if (!existsSync(path)) warn(`${path} does not exist; watching for it to be created`);
  }
  while (!stop.aborted) {
    round = new AbortController();
    const signal = AbortSignal.any([stop, round.signal]);
    try {
      await build?.run(signal);
      await rounds.deploy(signal, (path) => files.add(path));
    } catch (error) {
      if (!signal.aborted) warn(messageOf(error));
    }
    if (!signal.aborted) {
      say("Waiting for changes");
      await once(signal, "abort");
    }
    await files.settle(stop);
  }
  files.close();
}
