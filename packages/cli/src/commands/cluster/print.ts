export function print(flags: { readonly json: boolean }, value: object, lines: readonly string[]): number {
  process.stdout.write(flags.json ? `${JSON.stringify(value, null, 2)}\n` : `${lines.join("\n")}\n`);
  return 0;
}
