import type { Flags } from "../command-line.ts";
import { flag, section } from "../flag.ts";
import { print } from "./print.ts";

export const FORMAT_FLAGS = section("Output options", {
  json: flag.switch("Print the output as JSON."),
  t: flag.text("TEMPLATE", "Format the output with a Go template."),
});

/** Prints the value, or what it takes to ask for, by `-json` or `-t`; false when neither is given. */
export async function printFormatted(flags: Flags<typeof FORMAT_FLAGS>, value: unknown): Promise<boolean> {
  if (!flags.json && flags.t === undefined) return false;
  const told: unknown = typeof value === "function" ? await value() : value;
  if (flags.t !== undefined) {
    const { parseTemplate } = await import("@steppe/template");
    print(parseTemplate(flags.t).render(told));
  } else print(JSON.stringify(told, null, 4));
  return true;
}
