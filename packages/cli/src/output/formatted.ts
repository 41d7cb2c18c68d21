import { stringify } from "@steppe/api-client";
import type { Flags } from "../command-line.ts";
import { flag, section } from "../flag.ts";
import { print } from "./print.ts";
import type { Shape } from "./template-data.ts";

export const FORMAT_FLAGS = section("Output options", {
  json: flag.switch("Print the output as JSON."),
  t: flag.text("TEMPLATE", "Format the output with a Go template."),
});

/**
 * Prints the value according to `-json` or `-t`, or returns false if neither is given. `value` may be a function that
 * fetches the value on demand. `shape` tells a `-t` template the value's type, such as a protobuf message name.
 */
export async function printFormatted(
  flags: Flags<typeof FORMAT_FLAGS>,
  value: unknown,
  shape: Shape = {},
): Promise<boolean> {
  if (!flags.json && !flags.t) return false;
  const resolved: unknown = typeof value === "function" ? await value() : value;
  if (flags.t) {
    const { renderTemplate } = await import("./render-template.ts");
    print(renderTemplate(flags.t, resolved, shape));
  } else print(stringify(resolved, 4));
  return true;
}

/** The order in which Nomad's CLI lists allocations, deployments, evaluations, namespaces and nodes. */
export function newestFirst<T extends { readonly CreateIndex: number }>(items: readonly T[]): T[] {
  return items.toSorted((a, b) => b.CreateIndex - a.CreateIndex);
}
