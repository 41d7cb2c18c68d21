import { type Signal, useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { colourPieces } from "../ansi.ts";
import { Search } from "./search.tsx";

export interface LogLine {
  readonly key: number;
  readonly text: string;
}

interface LogViewProps<Line> {
  readonly lines: readonly Line[];
  readonly isFollowing: Signal<boolean>;
  /** Shown before each line. */
  readonly sourceOf?: ((line: Line) => ComponentChildren) | undefined;
  /** Controls before and after the Follow button. */
  readonly choices?: ComponentChildren;
  readonly actions?: ComponentChildren;
  /** Why lines are missing or old. */
  readonly notice: ComponentChildren;
}

/** A program's output, to follow and to filter. */
export function LogView<Line extends LogLine>(props: LogViewProps<Line>) {
  const { lines, isFollowing, sourceOf, choices, actions, notice } = props;
  const search = useSignal("");
  const box = useRef<HTMLPreElement>(null);
  const wanted = search.value.toLowerCase();
  const shown = wanted === "" ? lines : lines.filter(({ text }) => text.toLowerCase().includes(wanted));
  const lastTop = useRef(0);
  useLayoutEffect(() => {
    if (!isFollowing.value || box.current === null) return;
    box.current.scrollTo(0, box.current.scrollHeight);
    lastTop.current = box.current.scrollTop;
  }, [shown, isFollowing.value]);
  // Only scrolling up stops following: the event of our own scrolling can arrive after the content has grown again.
  const onScroll = ({ currentTarget: it }: { readonly currentTarget: HTMLElement }) => {
    if (it.scrollHeight - it.scrollTop - it.clientHeight < 40) isFollowing.value = true;
    else if (it.scrollTop < lastTop.current) isFollowing.value = false;
    lastTop.current = it.scrollTop;
  };
  return (
    <section class="card logs" aria-label="Logs">
      <div class="filters">
        <Search label="Filter lines" value="" onChange={(it) => (search.value = it)} />
        {choices}
        <button type="button" aria-pressed={isFollowing.value} onClick={() => (isFollowing.value = !isFollowing.value)}>
          {isFollowing.value ? "Following" : "Follow"}
        </button>
        {actions}
      </div>
      {notice}
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: who has no mouse scrolls it by keys */}
      <pre ref={box} role="log" aria-live="off" tabIndex={0} onScroll={onScroll}>
        {shown.length === 0 && !notice && (
          <span class="faint">{wanted === "" ? "No output yet." : "No matching lines."}</span>
        )}
        {shown.map((line) => (
          <div key={line.key}>
            {sourceOf?.(line)}
            {colourPieces(line.text).map((piece, n) => (
              <span key={n} class={piece.style}>
                {piece.text}
              </span>
            ))}
          </div>
        ))}
      </pre>
    </section>
  );
}
