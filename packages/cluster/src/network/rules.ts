/** What happens to bytes on their way. */
export interface LinkQuality {
  /** Added to each piece, milliseconds. */
  readonly latencyMs: number;
  /**
   * Share of pieces, 0 to 1, that come `STALL_MS` late with all behind them: what a lost packet does to a TCP
   * connection, whose bytes are sent again and stay in order.
   */
  readonly loss: number;
  /** Bytes a second. */
  readonly rate: number;
}

/** About bytes from some parts to others. A name is a part's, `eu/server-1`, a region's, `eu`, or `*`: all but the other side. */
export interface Rule {
  readonly from: string;
  readonly to: string;
  /** "cut": they go nowhere, and nobody is told. */
  readonly quality: LinkQuality | "cut";
}

export const GOOD: LinkQuality = { latencyMs: 0, loss: 0, rate: Number.POSITIVE_INFINITY };

/** The link from one part to another. Any cut wins; among slow rules, the last does. */
export function qualityOf(rules: readonly Rule[], from: string, to: string): LinkQuality | "cut" {
  const qualities = rules.filter((rule) => concerns(rule, from, to)).map(({ quality }) => quality);
  return qualities.includes("cut") ? "cut" : (qualities.at(-1) ?? GOOD);
}

function concerns(rule: Rule, from: string, to: string): boolean {
  const sends = rule.from === "*" ? !isIn(rule.to, from) : isIn(rule.from, from);
  return sends && (rule.to === "*" ? !isIn(rule.from, to) : isIn(rule.to, to));
}

function isIn(name: string, part: string): boolean {
  return part === name || part.startsWith(`${name}/`);
}
