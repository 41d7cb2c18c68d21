// `job run -watch`: what a round deploys, and what is printed beside it.
import { randomUUID } from "node:crypto";
import { ofJob } from "@steppe/api-client";
import { commandText, messageOf } from "@steppe/model/text";
import type { Api } from "../api/connection.ts";
import { printJobLogs } from "../api/follow.ts";
import { head } from "../api/monitor.ts";
import type { Flags } from "../command-line.ts";
import { type JOB_FILE_FLAGS, type ReadJob, readJobFile } from "../job-file/read-job-file.ts";
import { styled } from "../output/print.ts";
import type { WATCH_FLAGS } from "./flags.ts";
import { runRounds } from "./rounds.ts";

/**
 * A key of the job's meta. A new value replaces every task, so each reads its program and resolves its image anew. This
 * also works with Nomad. A plain `job run` does no such thing: pipelines rely on an unchanged job changing nothing, and
 * the CLI cannot see the nodes' images.
 */
const ROUND = "steppe_watch";

export async function watchJob(
  api: Api,
  path: string,
  flags: Flags<typeof JOB_FILE_FLAGS & typeof WATCH_FLAGS>,
  submit: (target: Api, job: ReadJob) => Promise<unknown>,
): Promise<number> {
  const stop = new AbortController();
  // The build has a process group of its own, which the terminal's signals do not reach.
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(name, () => stop.abort());
  const followLogs = logFollower();
  let farewell = "";

  const deploy = async (signal: AbortSignal, willRead: (path: string) => void) => {
    const { Job, Submission } = await readJobFile(path, flags, willRead);
    const target = ofJob(api, Job);
    const { region, namespace } = target.connection;
    const isGlobal = Boolean(Job.Multiregion);
    head(`Deploying job "${Job.ID}"`);
    followLogs(target, Job.ID, isGlobal);
    const job = { Job: { ...Job, Meta: { ...Job.Meta, [ROUND]: randomUUID() } }, Submission };
    await submit(target.with({ signal }), job).catch((error) => {
      if (!signal.aborted) throw error;
    });
    const command = commandText("job stop", { region, namespace, global: isGlobal }, Job.ID);
    farewell = `. Job "${Job.ID}" keeps running; to stop it, run \`${command}\``;
  };

  const paths = [path, ...flags["var-file"], ...flags["watch-path"]];
  await runRounds({ paths, ignored: flags["watch-ignore"], build: flags.build, deploy, say: head, warn }, stop.signal);
  head(`Stopped watching${farewell}`);
  return 0;
}

/** The logs go on through all rounds. They start anew only for another job, or after they have failed. */
function logFollower(): (api: Api, id: string, showsRegion: boolean) => void {
  let current: { readonly key: string; readonly end: AbortController } | undefined;
  return (api, id, showsRegion) => {
    const key = JSON.stringify([api.connection.region, api.connection.namespace, id, showsRegion]);
    if (current?.key === key && !current.end.signal.aborted) return;
    current?.end.abort();
    const end = new AbortController();
    current = { key, end };
    printJobLogs(api, id, { follow: true, tail: 0, showsRegion, signal: end.signal })
      .catch((error) => warn(`Cannot follow the logs: ${messageOf(error)}`))
      .finally(() => end.abort());
  };
}

function warn(text: string): void {
  process.stderr.write(`${styled("red", text, process.stderr)}\n`);
}
