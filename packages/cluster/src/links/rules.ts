/** How `slow` degrades a link, in each direction. */
export interface LinkQuality {
  /** The added latency. */
  readonly latencyMs: number;
  /**
   * The fraction of packets that are lost, 0 to 1. As with a TCP retransmission, a lost packet arrives 200 ms late and
   * delays those behind it.
   */
  readonly loss: number;
  /** The bandwidth limit per connection, in bytes per second. */
  readonly rate: number;
}

/** How `degrade` affects packets, in each direction. */
export interface PacketQuality {
  /** The added latency. */
  readonly latencyMs: number;
  /** Each packet's latency varies by up to this much, either way. Packets stay in order. */
  readonly jitterMs: number;
  /** The fraction of packets that are dropped, 0 to 1. */
  readonly loss: number;
  /** The bandwidth that all connections share, in bytes per second. */
  readonly rate: number;
}

/**
 * A network fault in one direction. `from` and `to` are each a process (`eu/server-1`), a region (`eu`), or `*` for
 * everything except the other end.
 */
export interface Rule {
  readonly from: string;
  readonly to: string;
  /** `"cut"` silently drops all traffic. */
  readonly quality: (LinkQuality & Partial<PacketQuality>) | "cut";
  /** True if the rule applies to all packets. Otherwise it applies only to Steppe's own connections. */
  readonly reachesTasks?: boolean;
}

/** @internal The proxy or emulated network that carries the connections between a cluster's processes. */
export interface Links {
  /** Describes the network paths that bypass `partition` and `degrade`. */
  readonly leaks?: readonly string[];
  /**
   * Replaces all rules. A connection that lost bytes to a `"cut"` rule is reset once no such rule applies to it. The
   * rules in `tested` that have `reachesTasks` are then probed with real packets, and the result describes the traffic
   * that escaped them.
   */
  setRules(rules: readonly Rule[], tested?: readonly Rule[]): undefined | Promise<readonly string[]>;
  /**
   * Calls `kill`, and keeps the peers of these machines from getting a FIN, RST or refusal until each machine starts again.
   * `kill` must resolve only when the sockets of the processes are closed. It is called even if silencing fails.
   *
   * Peers wait as if a router lay between; on one LAN they would get EHOSTUNREACH once their ARP entry expires. The host
   * is still refused at the machine's HTTP API, and at the ports that Docker publishes.
   */
  silence?(machines: readonly string[], kill: () => Promise<unknown>): Promise<void>;
  /** Whether `killPaused` works. It needs the network emulator's container, which sees other containers' processes. */
  readonly canKillPaused?: boolean;
  /** Kills all but PID 1 in these paused containers, so that nothing runs when Docker unpauses them to kill PID 1. */
  killPaused?(containers: readonly string[]): Promise<void>;
  close(): void | Promise<void>;
}

export const GOOD: LinkQuality = { latencyMs: 0, loss: 0, rate: Number.POSITIVE_INFINITY };

/**
 * The quality of the link from one process to another. It is `"cut"` if any matching rule is; otherwise the last
 * matching rule wins.
 */
export function qualityOf(rules: readonly Rule[], from: string, to: string): LinkQuality | "cut" {
  const qualities = rules.filter((rule) => concerns(rule, from, to)).map(({ quality }) => quality);
  return qualities.includes("cut") ? "cut" : (qualities.at(-1) ?? GOOD);
}

export function concerns(rule: Rule, from: string, to: string): boolean {
  const sends = rule.from === "*" ? !isIn(rule.to, from) : isIn(rule.from, from);
  return sends && (rule.to === "*" ? !isIn(rule.from, to) : isIn(rule.to, to));
}

/** Whether `id` equals `name` or belongs to it, as `eu/server-1` belongs to `eu`. */
export function isIn(name: string, id: string): boolean {
  return id === name || id.startsWith(`${name}/`);
}
