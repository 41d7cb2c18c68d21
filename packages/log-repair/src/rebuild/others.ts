// Polls the region's other servers, in parallel, for their log positions.

import { pause } from "@steppe/concurrency";
import type { Position, RegionBus, Report } from "@steppe/log";
import type { Clock, Logger } from "@steppe/model";
import { LogReport } from "@steppe/proto";

/** Bus subject that asks all servers to report their positions. */
const POLL_SUBJECT = "log.held.asked";
/** Bus subject on which the servers respond. */
const RESPONSE_SUBJECT = "log.held";

/** Timeout of a poll, so that a dead server does not block the region. */
const POLL_TIMEOUT_MS = 1000;
/**
 * How long to wait for a server that cannot be reached directly. A server that is still selecting its log serves no
 * RPCs, but does respond on the bus.
 */
const UNREACHED_MAX_MS = 300;
/** Resend interval, for servers that were not yet connected to the bus. */
const RESEND_MS = 100;

export interface KnownServers {
  /** Includes failed servers, but not servers that have left the region. */
  readonly names: readonly string[];
  /** Whether the region may have servers that this server has not discovered yet. */
  readonly mayBeMore: boolean;
}

/** Direct access to the region's other servers, independent of the log and the bus. */
export interface OtherServers {
  known(): KnownServers;
  /** Fetches a server's position. Rejects if the server is unreachable. */
  held(name: string, signal: AbortSignal): Promise<Report>;
}

export const NO_OTHERS: OtherServers = {
  known: () => ({ names: [], mayBeMore: true }),
  held: (name) => Promise.reject(new Error(`cannot reach ${name}`)),
};

export interface PollDeps {
  /** This server's name. */
  readonly name: string;
  /** How many servers the region has, this one included; undefined when it was not configured. */
  readonly quorum: number | undefined;
  readonly bus: RegionBus;
  readonly clock: Clock;
  readonly others: OtherServers;
}

export interface PollState {
  readonly waitedMs: number;
  readonly known: KnownServers;
  readonly quorum: number | undefined;
  readonly heard: ReadonlySet<string>;
  /** Servers to which the direct request failed. */
  readonly unreached: ReadonlySet<string>;
}

/** Whether the poll can end, because no server is worth waiting for any longer. Pure. */
export function isPollComplete({ waitedMs, known, quorum, heard, unreached }: PollState): boolean {
  if (waitedMs >= POLL_TIMEOUT_MS) return true;
  if (known.mayBeMore) return quorum !== undefined && heard.size >= quorum - 1;
  const silent = known.names.filter((name) => !heard.has(name));
  return silent.every((name) => waitedMs >= UNREACHED_MAX_MS && unreached.has(name));
}

/** A shared abort reason, because the default reason allocates a new exception with a stack trace. */
const POLL_COMPLETE = new Error("heard");

/** Collects the reports that arrive in time, without waiting for `absent` servers. Rejects when the signal aborts. */
export async function pollOthers(
  deps: PollDeps,
  signal: AbortSignal,
  absent: readonly string[] = [],
): Promise<Report[]> {
  const { name, quorum, bus, clock, others } = deps;
  const reports = new Map<string, Report>();
  const unreached = new Set<string>();
  const startedMs = clock.monotonicMs();
  const over = new AbortController();
  const stop = AbortSignal.any([signal, over.signal]);
  const look = () => {
    const waitedMs = clock.monotonicMs() - startedMs;
    const heard = new Set([...reports.keys(), ...absent]);
    if (isPollComplete({ waitedMs, known: others.known(), quorum, heard, unreached })) over.abort(POLL_COMPLETE);
  };
  const hear = (report: Report) => {
    if (report.name === name || stop.aborted) return;
    reports.set(report.name, report);
    look();
  };
  bus.subscribe(RESPONSE_SUBJECT, (payload) => hear(decodeReport(payload)), stop);
  /** Servers with a direct request in flight. */
  const asking = new Set<string>();
  const ask = (other: string) => {
    asking.add(other);
    unreached.delete(other);
    others.held(other, stop).then(hear, () => {
      asking.delete(other);
      unreached.add(other);
      if (!stop.aborted) look();
    });
  };
  for (look(); !stop.aborted; look()) {
    bus.publish(POLL_SUBJECT, new Uint8Array(0));
    // Retry failed requests too: a connection that closed while this process was paused is detected only on use.
    for (const other of others.known().names) if (!reports.has(other) && !asking.has(other)) ask(other);
    await pause(clock, RESEND_MS, stop);
  }
  signal.throwIfAborted();
  return [...reports.values()];
}

/** Responds to other servers' polls with this server's position, until the signal aborts. */
export function respondToPolls(
  { bus, logger }: { readonly bus: RegionBus; readonly logger: Logger },
  held: () => Promise<Report>,
  signal: AbortSignal,
): void {
  const answer = async () => {
    const report = await held();
    if (!signal.aborted) bus.publish(RESPONSE_SUBJECT, encodeReport(report));
  };
  const failed = (err: unknown) => logger.debug({ err }, "cannot say what this server holds now");
  bus.subscribe(POLL_SUBJECT, () => void answer().catch(failed), signal);
}

export function encodeReport(report: Report): Uint8Array {
  return LogReport.encode(reportMessage(report)).finish();
}

export function decodeReport(payload: Uint8Array): Report {
  return reportOf(LogReport.decode(payload));
}

export function reportMessage({ name, position }: Report): LogReport {
  const { identity, last, mark } = position;
  return {
    Name: name,
    Holds: identity !== undefined,
    Epoch: identity?.epoch ?? 0,
    ID: identity?.id ?? "",
    Base: identity?.base ?? 0,
    Last: last,
    LastCRC: mark?.crc,
  };
}

export function reportOf({ Name, Holds, Epoch, ID, Base, Last, LastCRC }: LogReport): Report {
  return {
    name: Name,
    position: {
      identity: Holds ? { epoch: Epoch, id: ID, base: Base } : undefined,
      last: Last,
      mark: LastCRC === undefined ? undefined : { index: Last, crc: LastCRC },
    },
  };
}

/** The position of a server that has no data. */
export const EMPTY_POSITION: Position = { identity: undefined, last: 0, mark: undefined };
