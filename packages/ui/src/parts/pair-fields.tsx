import { useLayoutEffect, useRef } from "preact/hooks";
import type { Pairs } from "../pairs.ts";
import { TextField } from "./text-field.tsx";

interface PairFieldsProps {
  readonly pairs: Pairs;
  readonly onChange: (pairs: Pairs) => void;
  readonly isCovered?: boolean;
}

/** Keys and their values, to change, add and remove. */
export function PairFields({ pairs, onChange, isCovered = false }: PairFieldsProps) {
  const rows = useRef<HTMLDivElement>(null);
  const isAdding = useRef(false);
  useLayoutEffect(() => {
    if (isAdding.current) rows.current?.lastElementChild?.querySelector("textarea")?.focus();
    isAdding.current = false;
  });
  const add = () => {
    isAdding.current = true;
    onChange([...pairs, ["", ""]]);
  };
  // The next row moves under the pointer, and the second half of a double click would remove it too.
  const remove = (n: number, { detail }: MouseEvent) => detail > 1 || onChange(pairs.toSpliced(n, 1));
  return (
    <>
      <div ref={rows}>
        {pairs.map(([key, value], n) => (
          <div key={n} class="pair">
            <TextField
              label={`Key ${n + 1}`}
              placeholder="key"
              isOneLine
              value={key}
              onChange={(it) => onChange(pairs.with(n, [it, value]))}
            />
            <TextField
              label={`Value ${n + 1}`}
              placeholder="value"
              isCovered={isCovered}
              value={value}
              onChange={(it) => onChange(pairs.with(n, [key, it]))}
            />
            <button type="button" aria-label={`Remove item ${n + 1}`} onClick={(event) => remove(n, event)}>
              Remove
            </button>
          </div>
        ))}
      </div>
      <p>
        <button type="button" onClick={add}>
          Add item
        </button>
      </p>
    </>
  );
}
