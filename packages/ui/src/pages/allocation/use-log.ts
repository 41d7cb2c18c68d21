import { signal, useSignal } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import { type KeptLine, LogLines, nameOf, type Output, type Source } from "../../log-lines.ts";

export interface Reading {
  /** Undefined: the whole log. */
  readonly tail: number | undefined;
  readonly signal: AbortSignal;
  onCaughtUp(source: Source): void;
}

interface Wanted {
  /** All that `read` depends on. */
  readonly key: string;
  /** The whole logs are searched for it. Without one, `tail` lines of each are read. */
  readonly filter: string;
  readonly tail: number;
  /** False while the user reads earlier lines. */
  readonly isFollowing: boolean;
  isShown(source: Source): boolean;
  read(reading: Reading): AsyncIterable<Output>;
}

export interface Log {
  readonly lines: readonly KeptLine[];
  /** Whether earlier lines are left out. */
  readonly isTail: boolean;
  readonly linesRead: number;
  /** The names of the logs that have been read up to the present, or could not be. */
  readonly settled: ReadonlySet<string>;
  readonly hasEnded: boolean;
  readonly failure?: Error | undefined;
}

const UNREAD: Log = { lines: [], isTail: false, linesRead: 0, settled: new Set(), hasEnded: false };
/** A program may write faster than a page can be drawn. */
const DRAW_MS = 100;

const isHidden = signal(document.hidden);
document.addEventListener("visibilitychange", () => (isHidden.value = document.hidden));

/**
 * Reads for as long as it is shown. A hidden tab stops, because all tabs share six connections. It then reads the log
 * anew, but not under the eyes of a user who has scrolled up.
 */
export function useLog({ key, filter, tail, isFollowing, isShown, read }: Wanted): Log {
  const id = `${key} ${filter}`;
  const state = useSignal({ id, log: UNREAD });
  const pausedAt = useRef<string>(undefined);
  const isPaused = isHidden.value || (pausedAt.current === id && !isFollowing);
  pausedAt.current = isPaused ? id : undefined;
  useEffect(() => {
    if (isPaused) return;
    const over = new AbortController();
    const kept = new LogLines(filter);
    const counts = new Map<string, number>();
    const settled = new Set<string>();
    let [isTail, linesRead, hasEnded] = [false, 0, false];
    let failure: Error | undefined;
    let isDue = false;
    const draw = () => {
      isDue = false;
      const log = { lines: kept.all, isTail: isTail || kept.hasDropped, linesRead, settled, hasEnded, failure };
      if (!over.signal.aborted) state.value = { id, log };
    };
    const drawSoon = () => {
      if (!isDue) setTimeout(draw, DRAW_MS);
      isDue = true;
    };
    const onCaughtUp = (source: Source) => {
      settled.add(nameOf(source));
      isTail ||= filter === "" && counts.get(nameOf(source)) === tail;
      drawSoon();
    };
    const take = async () => {
      for await (const line of read({ tail: filter === "" ? tail : undefined, signal: over.signal, onCaughtUp })) {
        if (line.task !== "" && !isShown(line)) continue;
        const name = nameOf(line);
        if (line.type === "error") settled.add(name);
        else if (!line.isPartial) linesRead++;
        counts.set(name, (counts.get(name) ?? 0) + 1);
        kept.add(line);
        drawSoon();
      }
      hasEnded = true;
    };
    take()
      .catch((error: Error) => {
        failure = error;
      })
      .then(drawSoon);
    return () => over.abort();
  }, [id, isPaused]);
  return state.value.id === id ? state.value.log : UNREAD;
}
