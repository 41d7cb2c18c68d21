// The service's log lines, merged by time with the faults, the witnesses, the changes of tasks and the clients' errors.

import { counted } from "@steppe/checkers";
import type { ChaosResult } from "../schema/result.ts";
import { totalOf } from "./activity.ts";
import type { Details } from "./details.ts";
import { formatInstant, formatWitness } from "./format.ts";
import { type Content, markup } from "./markup.ts";
import { taskLabel } from "./service-lanes.ts";
import { folded } from "./tables.ts";

interface Entry {
  readonly kind: "line" | "step" | "task" | "client" | "proof";
  readonly atMs: number;
  readonly source: string;
  readonly text: string;
}

/** The browser lays out only the blocks that are in view. */
const BLOCK_ROWS = 50;
const ERRORS_MAX = 50;

export function mergedLog(result: ChaosResult, details: Details): Content {
  const { serviceLogs } = details;
  const lines = serviceLogs.flatMap(({ source, lines }) => lines.map((it): Entry => ({ ...it, kind: "line", source })));
  const ofService = [...taskEntries(result), ...lines, ...errorEntries(details)];
  if (ofService.length === 0) return undefined;
  const rows = [...stepEntries(result), ...ofService, ...proofEntries(result)]
    .sort((a, b) => a.atMs - b.atMs)
    .map(
      ({ kind, atMs, source, text }) =>
        markup`\n<p class="of-${kind}"><span>${formatInstant(atMs)}</span><span>${source}</span><span>${text}</span></p>`,
    );
  const blocks = Array.from(
    { length: Math.ceil(rows.length / BLOCK_ROWS) },
    (_, n) => markup`<div>${rows.slice(n * BLOCK_ROWS, (n + 1) * BLOCK_ROWS)}</div>`,
  );
  const total = serviceLogs.reduce((sum, it) => sum + it.total, 0);
  const choice =
    lines.length < total ? `Of ${total} log lines, the ${lines.length} nearest to the violations and faults. ` : "";
  return markup`<p class="faint">${choice}A task's line has the time by which it was written.</p><div class="merged" tabindex="0">${blocks}</div>`;
}

export function lostValues({ activities }: Details): Content {
  const lists = activities.flatMap(({ name, losses }) => {
    const lines = losses.map(({ atMs, instance, values }) => markup`${formatInstant(atMs)}  ${instance}  ${values}\n`);
    const summary = `${counted(totalOf(losses), "value")} of ${name}, with the time and the instance of each write`;
    return losses.length === 0 ? [] : folded(summary, markup`<pre>${lines}</pre>`);
  });
  return lists.length > 0 && lists;
}

function stepEntries({ faults }: ChaosResult): Entry[] {
  return faults.flatMap((it) => {
    const begun: Entry = {
      kind: "step",
      atMs: it.startMs,
      source: "step",
      text: it.error ? `${it.text} (failed)` : it.text,
    };
    return it.undoMs === undefined ? begun : [begun, { ...begun, atMs: it.undoMs, text: `undo ${it.text}` }];
  });
}

function taskEntries({ tasks = [] }: ChaosResult): Entry[] {
  return tasks.flatMap((task) =>
    task.changes.filter(({ atMs }) => atMs > 0).map((it): Entry => ({ ...it, kind: "task", source: taskLabel(task) })),
  );
}

function errorEntries({ activities }: Details): Entry[] {
  return activities.flatMap(({ name, errors }) =>
    errors
      .flatMap((periods) => periods.slice(0, ERRORS_MAX))
      .map(({ client, text, startMs, endMs, count }): Entry => {
        const repeats = count === 1 ? "" : ` (${count} such errors, until ${formatInstant(endMs)})`;
        return { kind: "client", atMs: startMs, source: `client ${client} of ${name}`, text: text + repeats };
      }),
  );
}

function proofEntries({ expectations }: ChaosResult): Entry[] {
  return expectations
    .flatMap((it) => it.violations)
    .flatMap(
      ({ atMs, text, witness }): Entry[] =>
        witness?.map((it) => ({
          kind: "proof",
          atMs: it.endMs,
          source: `witness ${it.client} of ${it.workload}`,
          text: formatWitness(it),
        })) ?? [{ kind: "proof", atMs, source: "violation", text }],
    );
}
