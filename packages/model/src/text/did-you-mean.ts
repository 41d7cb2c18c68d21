import leven from "leven";

const SUGGESTIONS_MAX = 3;
const EDITS_MAX = 3;
/** A longer text is no mistyped name, and would take long to compare. */
const LENGTH_MAX = 64;

/** The end of a message about an unknown name, such as `; did you mean "count"?`. Empty if no known name is close. */
export function didYouMean(
  typed: string,
  known: Iterable<string>,
  show: (name: string) => string = (name) => JSON.stringify(name),
): string {
  if (typed.length > LENGTH_MAX) return "";
  // A short name is a few edits away from any other.
  const allowed = Math.min(EDITS_MAX, Math.ceil(typed.length / 4), typed.length - 1);
  const close = [...new Set(known)]
    .map((name) => ({ name, edits: editsBetween(typed.toLowerCase(), name.toLowerCase()) }))
    .filter(({ name, edits }) => name !== typed && edits <= allowed);
  const fewest = close.reduce((least, { edits }) => Math.min(least, edits), Infinity);
  const best = close.filter(({ edits }) => edits === fewest).map(({ name }) => name);
  if (best.length === 0 || best.length > SUGGESTIONS_MAX) return "";
  return `; did you mean ${best.sort().map(show).join(" or ")}?`;
}

/** Two swapped letters count as one edit, and so does the missing end of an abbreviation. */
function editsBetween(typed: string, name: string): number {
  if (typed.length >= 3 && name !== typed && name.startsWith(typed)) return 1;
  if (Math.abs(typed.length - name.length) > EDITS_MAX) return Infinity;
  const edits = leven(typed, name);
  return edits === 2 && sorted(typed) === sorted(name) ? 1 : edits;
}

const sorted = (text: string): string => [...text].sort().join("");
