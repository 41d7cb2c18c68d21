// Three new servers, one of whose nats-servers misbehaves in its first run.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { provideNatsServer } from "@steppe/runtime/nats-binary";
import { expect } from "vitest";
import { call } from "../support/api.ts";
import { type Machine, Machines } from "../support/machines.ts";
import { startSteppe } from "../support/steppe.ts";
import { logged } from "./replicated.ts";

/** Shell commands around a nats-server's first run. `$$` is its process, and `$2` its configuration file. */
export interface Fault {
  readonly before?: string;
  /** Runs before the agent gets the first line with that text. The next lines are on standard input. */
  readonly at?: readonly [text: string, commands: string];
}

export const HANG = "kill -STOP $$";

/** Three machines, not started. The first one's nats-server has the fault. */
export async function threeWith({ before = "", at: [text, commands] = ["", ""] }: Fault, stack: AsyncDisposableStack) {
  const { path } = await provideNatsServer({ clustered: true });
  const machines: Machines = new Machines((file) =>
    startSteppe(["agent", "-log-json", "-config", file], {
      XDG_STATE_HOME: machines.folder,
      NATS_SERVER: file === three[0].file ? faulty : path,
    }),
  );
  const three = await stack.use(machines).three();
  const faulty = join(machines.folder, "nats-server");
  const script = `#!/bin/bash
    [ "$1" = -c ] && mkdir "$0.ran" 2>/dev/null || exec "${path}" "$@"
    ${before}
    exec "${path}" "$@" 2> >(
      while IFS= read -r line && [[ $line != *"${text}"* ]]; do echo "$line"; done >&2
      ${commands}
      echo "$line" >&2
      exec grep --line-buffered -v DBG >&2
    )`;
  writeFileSync(faulty, script, { mode: 0o755 });
  return three;
}

/** A consistent read writes to the log. */
export async function untilServing(servers: readonly Machine[]): Promise<void> {
  for (const server of servers) {
    await logged(server, "agent started");
    await eventually(`${server.name} serves`, async () => {
      expect(await call("GET", `${server.http}/v1/jobs?consistent`)).toMatchObject({ status: 200 });
    });
  }
}

export async function outlasts(fault: Fault, saying: string): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const three = await threeWith(fault, stack);
  await Promise.all(three.map((it) => it.launch()));
  await logged(three[0], saying);
  await untilServing(three);
}
