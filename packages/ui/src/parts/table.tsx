import type { ComponentChildren } from "preact";

interface TableProps {
  /** A name that begins with `>` is of numbers, which stand at the right. */
  readonly heads: readonly string[];
  readonly children: ComponentChildren;
}

export function Table({ heads, children }: TableProps) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: on a narrow screen, the keyboard must be able to scroll it
    <div class="scroll" tabIndex={0}>
      <table>
        <thead>
          <tr>
            {heads.map((head) => (
              <th key={head} scope="col" class={head.startsWith(">") ? "right" : undefined}>
                {head.replace(/^>/, "")}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </div>
  );
}
