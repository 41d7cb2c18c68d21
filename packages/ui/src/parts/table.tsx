import type { ComponentChildren } from "preact";

interface TableProps {
  /** A name that begins with `>` is of numbers, which stand at the right. */
  readonly heads: readonly string[];
  readonly children: ComponentChildren;
}

export function Table({ heads, children }: TableProps) {
  const names = heads.map((head) => head.replace(/^>/, ""));
  // On a phone, the stylesheet wraps each row, and puts these above its cells.
  const labels = Object.fromEntries(names.map((name, n) => [`--head-${n + 1}`, JSON.stringify(name)]));
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: on a narrow screen, the keyboard must be able to scroll it
    <div class="scroll" tabIndex={0}>
      <table class={heads.length > 2 ? "wraps" : undefined} style={labels}>
        <thead>
          <tr>
            {heads.map((head, n) => (
              <th key={head} scope="col" class={head.startsWith(">") ? "right" : undefined}>
                {names[n]}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </div>
  );
}
