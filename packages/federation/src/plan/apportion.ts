export interface Taker {
  readonly region: string;
  /** One of weight 0 gets only what the others cannot take. */
  readonly weight: number;
  /** The most that it can take. */
  readonly limit: number;
}

/**
 * Divides `count` in proportion to the weights, by the Sainte-Laguë method; ties go to the earlier taker. Leaving a
 * taker out never lowers another's share, which rounding by remainders would not promise. So regions that know of
 * different takers still reach the count between them.
 */
export function apportion(count: number, takers: readonly Taker[]): Map<string, number> {
  const shares = takers.map((taker) => ({ ...taker, share: 0 }));
  const claim = ({ weight, share }: (typeof shares)[number]) => (weight > 0 ? weight / (2 * share + 1) : -share);
  for (let given = 0; given < count; given++) {
    let next: (typeof shares)[number] | undefined;
    for (const it of shares) if (it.share < it.limit && (next === undefined || claim(it) > claim(next))) next = it;
    if (next === undefined) break;
    next.share += 1;
  }
  return new Map(shares.map(({ region, share }) => [region, share]));
}
