export interface Taker {
  readonly region: string;
  /** A region of weight 0 gets only the instances that the other regions cannot take. */
  readonly weight: number;
  /** The most instances that the region can take. */
  readonly limit: number;
}

/**
 * Divides `count` instances among the regions in `takers` in proportion to their weights, by the Sainte-Laguë method;
 * ties go to the earlier taker. Leaving a taker out never lowers another taker's share, which the largest-remainder
 * method does not guarantee. So even if regions divide with different lists of takers, the shares that they give
 * themselves still reach `count`.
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
