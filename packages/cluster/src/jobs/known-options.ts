import { didYouMean } from "@steppe/model/did-you-mean";

/** Protects JavaScript callers, for whom a misspelled option would silently do nothing. */
export function rejectUnknownOptions(options: object, known: readonly string[]): void {
  if (typeof options !== "object" || options === null)
    throw new Error(`the options must be an object with any of ${known.join(", ")}`);
  const unknown = Object.keys(options).find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw new Error(`unknown option ${unknown}: expected one of ${known.join(", ")}${didYouMean(unknown, known)}`);
}
