// Values as text, for messages and shells. This file has no imports, so small processes and the web UI can load it.

/** Also unwraps an `AggregateError`, as from `Promise.any` or a failed connection, whose own message gives no reason. */
export function messageOf(error: unknown): string {
  if (error instanceof AggregateError) return [...new Set(error.errors.map(messageOf))].join("; ");
  return error instanceof Error ? error.message : String(error);
}

/** Removes `user:password@` from each address in the text, even if the password has a `/` or an `@`. */
export function withoutCredentials(text: string): string {
  return text.replace(/(?<=^|[\s"]|:\/\/)(?:[^\s"/:]*:(?!\/\/)[^\s"]*|[^\s"/]+)@/g, "");
}

/** "1 node" or "3 nodes". Only for nouns whose plural adds an "s". */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/**
 * Writes what a terminal would act on as JSON's escapes: controls, including line breaks, direction marks and line
 * separators. JSON stays JSON with the same meaning.
 */
export function escapeInvisible(text: string): string {
  const escaped = (it: string): string => `\\u${it.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return text.replace(/[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu, escaped);
}

/** Quotes the text as one word for `sh`. */
export function shellQuote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}

/**
 * A `steppe` command as advice, ready to be typed into `sh`. A flag that is empty, false or undefined is left
 * out, and so is the default namespace. A list repeats its flag.
 */
export function commandText(
  name: string,
  flags: Readonly<Record<string, string | boolean | readonly string[] | undefined>>,
  ...operands: readonly (string | number)[]
): string {
  const word = (text: string) => (/^[\w.,:/@+-]+$/.test(text) ? text : shellQuote(text));
  const options = Object.entries(flags).flatMap(([flag, values]) =>
    [values].flat().flatMap((value) => {
      if (!value || (flag === "namespace" && value === "default")) return [];
      return value === true ? `-${flag}` : `-${flag}=${word(value)}`;
    }),
  );
  const words = operands.map(String);
  const endOfFlags = words.some((it) => /^-./.test(it)) ? ["--"] : [];
  return ["steppe", name, ...options, ...endOfFlags, ...words.map(word)].join(" ");
}
