import { quote } from "../text/go-text.ts";

type Texts = Readonly<Record<string, string>>;

/**
 * Why a task could not be started with these variables: the operating system ends names at "=" and all at a null
 * character.
 */
export function environmentProblems(env: Texts): string[] {
  return Object.entries(env).flatMap(([name, value]) => {
    if (name === "") return ["Environment variable without a name"];
    if (name.includes("=")) return [`Environment variable name ${quote(name)} contains "="`];
    return nullProblems("Environment variable", name, value);
  });
}

/** Metadata are variables of tasks, too; what their names may not have there is replaced. */
export function metaProblems(meta: Texts): string[] {
  return Object.entries(meta).flatMap(([key, value]) => nullProblems("Meta key", key, value));
}

function nullProblems(what: string, name: string, value: string): string[] {
  if (name.includes("\0")) return [`${what} ${quote(name)} contains a null character`];
  return value.includes("\0") ? [`${what} ${quote(name)} has a value that contains a null character`] : [];
}
