// What the commands that follow logs print of a line that has no newline yet.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { Client } from "@steppe/api-client";
import { Cluster } from "@steppe/cluster";
import { steppeCommand } from "@steppe/cluster/internal";
import { shellQuote } from "@steppe/model/text";
import { until } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { run } from "../client/log-cases.ts";
import { shellJob } from "../client/shell-job.ts";
import { onTerminal } from "../support/pseudo-terminal.ts";

/** Rows that were drawn, and the erasure of as many. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for
const ERASED_ROW = /\x1b\[\?7l[^\n]*\n\x1b\[\?7h\r\x1b\[1A\x1b\[J/g;

test("it is shown, and neither split nor repeated when other output comes before its rest", async () => {
  await using cluster = await Cluster.start({ regions: ["us"], servers: 1, clients: 1, natsNodes: 0 });
  const { http } = cluster.region("us");
  const client = new Client({ address: http, env: {} });
  const traps = `trap 'echo other >&2' USR1; trap 'printf " indeed\\nlast"' USR2`;
  const id = await run(
    client,
    shellJob("web", `${traps}; printf 'Error: fatal'; while :; do sleep 0.05; done`),
    "running",
  );
  const steppe = (await steppeCommand()).map(shellQuote).join(" ");
  const start = (command: string) => {
    const child = spawn("sh", ["-c", `exec ${command} 2>&1`], {
      env: { ...process.env, NOMAD_ADDR: http, NO_COLOR: "1" },
    });
    let text = "";
    child.stdout.on("data", (chunk) => (text += chunk));
    return {
      child,
      text: () => text.replaceAll(`${id.slice(0, 8)}/task `, ""),
      prints: (part: string) => until(`${command} prints ${part}`, () => text.includes(part)),
      [Symbol.dispose]: () => void child.kill(),
    };
  };
  using terminal = start(onTerminal(`exec ${steppe} job logs -f web`));
  using pipe = start(`${steppe} job logs -f web`);
  using raw = start(`${steppe} alloc logs -f -stdout ${id}`);

  for (const it of [terminal, raw]) await it.prints("Error: fatal");
  await client.allocations.signal(id, { Signal: "SIGUSR1" });
  for (const it of [terminal, pipe]) await it.prints("other");
  await client.allocations.signal(id, { Signal: "SIGUSR2" });
  await raw.prints("last");
  await terminal.prints("last\n\x1b[?7h");
  await pipe.prints("indeed");

  expect(raw.text()).toBe("Error: fatal indeed\nlast");
  expect(terminal.text().replace(ERASED_ROW, "")).toBe("| other\n| Error: fatal indeed\n\x1b[?7l| last\n\x1b[?7h");
  pipe.child.kill("SIGINT");
  expect(await once(pipe.child, "close")).toEqual([null, "SIGINT"]);
  expect(pipe.text()).toBe("| other\n| Error: fatal indeed\n| last\n");
});
