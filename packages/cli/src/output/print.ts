// Output helpers, with the formats that Nomad's users and their scripts expect.
//
// `cli-table3` 0.6 took 1,660 ms of CPU time instead of 10 for 3,000 rows, in one run.
import { styleText } from "node:util";

type Cell = string | number | boolean | undefined;

export function print(text = ""): void {
  process.stdout.write(`${text}\n`);
}

/** Colours text on a terminal. `NO_COLOR` and `-no-color` disable colours, and `-force-color` forces them. */
export function styled(
  style: Parameters<typeof styleText>[0],
  text: string,
  stream: NodeJS.WriteStream = process.stdout,
): string {
  if (isAsked("no")) return text;
  return styleText(style, text, { stream, validateStream: !isAsked("force") });
}

const STATES_BY_COLOR = {
  green: ["running", "ready", "alive", "complete", "successful", "healthy"],
  yellow: ["starting", "pending", "blocked", "paused", "frozen", "draining", "initializing", "disconnected", "unknown"],
  red: ["killed", "crashed", "stopped", "failed", "lost", "down", "unreachable", "unhealthy"],
} as const;

/** Colours the value of a `Status` or `State` by its first word. Never in a pipe, where scripts read these values. */
function colorerOf(name: string | undefined): (text: string) => string {
  return process.stdout.isTTY && /^(Client )?Stat(us|e)$/.test(name ?? "") ? withStateColor : (text) => text;
}

function withStateColor(text: string): string {
  return text.replace(/^\w+/, (state) => {
    const found = Object.entries(STATES_BY_COLOR).find(([, states]) => states.some((it) => it === state));
    return found === undefined ? state : styled(found[0] as keyof typeof STATES_BY_COLOR, state);
  });
}

function isAsked(what: "no" | "force"): boolean {
  const variable = process.env[`NOMAD_CLI_${what.toUpperCase()}_COLOR`] ?? "";
  return variable !== "" || process.argv.some((arg) => arg.replace(/^--/, "-") === `-${what}-color`);
}

/** Formats `Name = value` lines with aligned equals signs. */
export function facts(pairs: readonly (readonly [name: string, value: Cell])[]): string {
  const width = Math.max(...pairs.map(([name]) => name.length));
  return pairs.map(([name, value]) => `${name.padEnd(width)} = ${colorerOf(name)(textOf(value))}`).join("\n");
}

/** Formats aligned columns under a head. An empty cell shows as `<none>`. */
export function table(head: readonly string[], rows: readonly (readonly Cell[])[]): string {
  return aligned([head, ...rows.map((row) => row.map(textOf))], head);
}

/** Formats aligned columns, two spaces apart. `names` selects the columns whose states are coloured. */
export function aligned(rows: readonly (readonly (string | number)[])[], names: readonly string[] = []): string {
  const texts = rows.map((row) => row.map(String));
  const widthOf = (column: number) => texts.reduce((widest, row) => Math.max(widest, row[column]?.length ?? 0), 0);
  const widths = (texts[0] ?? []).map((_, column) => widthOf(column));
  const colorers = names.map(colorerOf);
  const lineOf = (row: readonly string[]): string => {
    const cells = row.map((cell, column) => {
      const padded = cell.padEnd(widths[column] ?? 0);
      return colorers[column]?.(padded) ?? padded;
    });
    return cells.join("  ").trimEnd();
  };
  return texts.map(lineOf).join("\n");
}

export type Column<T> = readonly [name: string, of: (item: T) => Cell, isShown?: boolean];

export function tableOf<T>(items: readonly T[], columns: readonly Column<T>[]): string {
  const shown = columns.filter(([, , isShown = true]) => isShown);
  return table(
    shown.map(([name]) => name),
    items.map((item) => shown.map(([, of]) => of(item))),
  );
}

export function printSection(title: string, body: string): void {
  print(`\n${styled("bold", title)}\n${body}`);
}

function textOf(value: Cell): string {
  return value === undefined || value === "" ? "<none>" : String(value);
}

/** Abbreviates an ID to a prefix, which commands also accept as input. Nomad omits an evaluation's empty IDs. */
export function shortId(id = "", verbose = false): string {
  return verbose ? id : id.slice(0, 8);
}
