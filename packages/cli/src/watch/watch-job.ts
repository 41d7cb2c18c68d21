// `job run -watch`: what a round deploys, and what is printed beside it.
import { randomUUID } from "node:crypto";
import { commandText } from "@steppe/model/text";
import type { Api } from "../api/connection.ts";
import { head } from "../api/monitor.ts";
import type { Flags } from "../command-line.ts";
import { type JOB_FILE_FLAGS, ofJob, type ReadJob, readJobFile } from "../job-file/read-job-file.ts";
import { styled } from "../output/print.ts";
import type { WATCH_FLAGS } from "./flags.ts";
import { runRounds } from "./rounds.ts";

/** A key of the job's meta. A new value replaces every task, so each reads its program and resolves its image anew. */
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
  let farewell = "";

  const deploy = async (signal: AbortSignal, willRead: (path: string) => void) => {
    const { Job, Submission } = await readJobFile(path, flags, willRead);
    const target = ofJob(api, Job);
    const { region, namespace } = target.connection;
    const command = commandText("job stop", { region, namespace, global: Boolean(Job.Multiregion) }, Job.ID);
    farewell = `. Job "${Job.ID}" keeps running; to stop it, run \`${command}\``;
    head(`Deploying job "${Job.ID}"`);
    await submit(target.with({ signal }), {
      Job: { ...Job, Meta: { ...Job.Meta, [ROUND]: randomUUID() } },
      Submission,
    });
  };

  await runRounds(
    {
      paths: [path, ...flags["var-file"], ...flags["watch-path"]],
      ignored: flags["watch-ignore"],
      build: flags.build,
      deploy,
      say: head,
      warn: (text) => process.stderr.write(`${styled("red", text, process.stderr)}\n`),
    },
    stop.signal,
  );
  head(`Stopped watching${farewell}`);
  return 0;
}
