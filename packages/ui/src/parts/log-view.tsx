import type { Signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { address, choose } from "../address.ts";
import { colourPieces } from "../ansi.ts";
import { Search } from "./search.tsx";

export interface LogLine {
  readonly key: number;
  readonly text: string;
}

interface LogViewProps<Line> {
  /** Those that match `logFilter`. */
  readonly lines: readonly Line[];
  /** Whether all lines have been read, so that an empty list means that there are none. */
  readonly isComplete: boolean;
  /** No more lines will come, so there is nothing to follow. */
  readonly hasEnded: boolean;
  readonly isFollowing: Signal<boolean>;
  /** Shown before each line. */
  readonly sourceOf?: ((line: Line) => ComponentChildren) | undefined;
  /** Controls before and after the Follow button. */
  readonly choices?: ComponentChildren;
  readonly actions?: ComponentChildren;
  /** Why lines are missing or old. */
  readonly notice: ComponentChildren;
}

/** A browser takes seconds to lay out a longer line. */
const LINE_MAX = 100_000;

export function logFilter(): string {
  return address.value.query.get("search") ?? "";
}

/** A program's output, to follow and to filter. */
export function LogView<Line extends LogLine>(props: LogViewProps<Line>) {
  const { lines, isComplete, hasEnded, isFollowing, sourceOf, choices, actions, notice } = props;
  const filter = logFilter();
  const box = useRef<HTMLPreElement>(null);
  const lastTop = useRef(0);
  useLayoutEffect(() => {
    if (!isFollowing.value || box.current === null) return;
    box.current.scrollTo(0, box.current.scrollHeight);
    lastTop.current = box.current.scrollTop;
  }, [lines, isFollowing.value]);
  // Only scrolling up stops following: the event of our own scrolling can arrive after the content has grown again.
  const onScroll = ({ currentTarget: it }: { readonly currentTarget: HTMLElement }) => {
    if (it.scrollHeight - it.scrollTop - it.clientHeight < 40) isFollowing.value = true;
    else if (it.scrollTop < lastTop.current) isFollowing.value = false;
    lastTop.current = it.scrollTop;
  };
  return (
    <section class="card logs" aria-label="Logs">
      <div class="filters">
        <Search label="Filter lines" value={filter} onChange={(search) => choose({ search })} />
        {choices}
        {!hasEnded && (
          <button
            type="button"
            aria-pressed={isFollowing.value}
            onClick={() => (isFollowing.value = !isFollowing.value)}
          >
            {isFollowing.value ? "Following" : "Follow"}
          </button>
        )}
        {actions}
      </div>
      {notice}
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: who has no mouse scrolls it by keys */}
      <pre ref={box} role="log" aria-live="off" tabIndex={0} onScroll={onScroll}>
        {lines.length === 0 && isComplete && (
          <span class="faint">{filter !== "" ? "No matching lines." : hasEnded ? "No output." : "No output yet."}</span>
        )}
        {lines.map((line) => (
          <div key={line.key}>
            {sourceOf?.(line)}
            {colourPieces(line.text.slice(0, LINE_MAX)).map((piece, n) => (
              <span key={n} class={piece.style}>
                {piece.text}
              </span>
            ))}
            {line.text.length > LINE_MAX && <span class="faint"> … (the line is cut here)</span>}
          </div>
        ))}
      </pre>
    </section>
  );
}
