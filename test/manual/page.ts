// Follows a page of the docs from top to bottom, as a reader would:
//
// - A block after a paragraph that says "save … as `NAME`" is saved under that name.
// - In a `console` block, a line that starts with `$ ` is a command, continued by a final `\`. It must print the lines
//   below it, where `…` stands for any text and a last line `[exit N]` for an exit code other than 0.
// - Other blocks are not run.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "@steppe/log/internal";
import { expect } from "vitest";
import { settled } from "../cli/session.ts";
import { ROOT, type Terminal } from "./terminal.ts";

type Step =
  | { readonly kind: "file"; readonly name: string; readonly text: string }
  | { readonly kind: "command"; readonly command: string; readonly output: string };

export interface Allowances {
  /** Changes a command before it is run. */
  readonly typed?: (command: string) => string;
  /** Hides what differs from run to run on this page, in both the expected and the printed output. */
  readonly mask?: (output: string) => string;
}

export function readPage(name: string): string {
  return readFileSync(join(ROOT, name), "utf8");
}

/** A function that puts free ports in the place of these, which may be taken on the machine that runs the test. */
export async function movePorts(ports: readonly number[]): Promise<(text: string) => string> {
  const moved = new Map<string, string>(
    await Promise.all(ports.map(async (port) => [`${port}`, `${await freePort()}`] as const)),
  );
  return (text) => text.replace(/\b\d+\b/g, (number) => moved.get(number) ?? number);
}

export async function follow(page: string, terminal: Terminal, allowances: Allowances = {}): Promise<void> {
  await play(stepsOf(page), terminal, allowances);
  await terminal.exit();
}

export async function play(
  steps: readonly Step[],
  terminal: Pick<Terminal, "save" | "run" | "logs">,
  allowances: Allowances = {},
): Promise<void> {
  const { typed = (command) => command, mask = (output) => output } = allowances;
  expect(steps.map(({ kind }) => kind)).toContain("command");
  for (const step of steps) {
    if (step.kind === "file") {
      terminal.save(step.name, step.text);
      continue;
    }
    const printed = await terminal.run(typed(step.command));
    const parts = mask(comparable(step.output)).split("…");
    const pattern = parts.map((part) => part.replaceAll(/[.*+?^${}()|[\]\\]/g, "\\$&")).join("[\\s\\S]*");
    const context = `$ ${step.command}\n${printed}${terminal.logs()}`;
    expect(mask(comparable(printed)), context).toMatch(new RegExp(`^${pattern}$`));
  }
}

export function stepsOf(page: string): Step[] {
  const blocks = [...page.matchAll(/((?:^.+\n)*)\n^```(\w*)\n([\s\S]*?)^```$/gm)];
  return blocks.flatMap(([, paragraph = "", language, text = ""]): Step[] => {
    if (language === "console") {
      const commands = [...text.matchAll(/^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)/gm)];
      return commands.map(([, command = "", output = ""]) => ({ kind: "command", command, output }));
    }
    const name = /\bsave\b[^`]*\sas\s`([^`]+)`/i.exec(paragraph)?.[1];
    return name === undefined ? [] : [{ kind: "file", name, text }];
  });
}

/**
 * Masks durations, counts and PIDs, on top of what `settled` masks. A stall of the machine shows in a fault's report as
 * a short outage, so the regions that had none are not compared.
 */
function comparable(text: string): string {
  return settled(text)
    .replace(/\d+\.\d+ s\b/g, "<time>")
    .replace(/^.* kept accepting writes and scheduling\.\n/gm, "")
    .replace(/running, leader/g, "running")
    .replace(/All \d+ allocations/g, "All <some> allocations")
    .replace(/(Index":|NextToken: )\d+/g, "$1<index>")
    .replace(/^(\S+ .*<address>|\S+ .* -) +\d+$/gm, "$1  <pid>")
    .trim();
}
