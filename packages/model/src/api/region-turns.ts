// Keeps a server's routine calls from growing with the number of regions, and so those of all servers with its square.

/** With more other regions than this, they take turns. */
const FEW = 4;
const REGIONS_PER_ROUND = 2;

/** How many rounds it takes to call each of the other regions once. */
export function roundsPerTurn(others: number): number {
  return others <= FEW ? 1 : others / REGIONS_PER_ROUND;
}

/**
 * The other regions to call in this round: some of all, and some of those that need attention. These take turns too,
 * or servers that are too busy to answer would get more calls for it.
 */
export function regionsToCall(
  own: string,
  others: readonly string[],
  needsAttention: (region: string) => boolean,
  round: number,
): string[] {
  const due = inTurn(own, others, round);
  const rest = others.filter((name) => !due.includes(name) && needsAttention(name));
  return [...due, ...inTurn(own, rest, round)];
}

/** Each region starts after its own name, so that all are called evenly. */
function inTurn(own: string, others: readonly string[], round: number): readonly string[] {
  if (others.length <= FEW) return others;
  const sorted = others.toSorted();
  const first = (sorted.filter((name) => name < own).length + round * REGIONS_PER_ROUND) % sorted.length;
  return [...sorted, ...sorted].slice(first, first + REGIONS_PER_ROUND);
}
