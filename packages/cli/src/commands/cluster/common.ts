import { UsageError } from "../../command-line.ts";

export function noWords([word]: readonly string[]): void {
  if (word !== undefined) throw new UsageError(`unexpected argument ${JSON.stringify(word)}`);
}

export function print(flags: { readonly json: boolean }, value: object, lines: readonly string[]): number {
  process.stdout.write(flags.json ? `${JSON.stringify(value, null, 2)}\n` : `${lines.join("\n")}\n`);
  return 0;
}
