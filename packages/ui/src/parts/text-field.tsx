import type { ComponentChildren } from "preact";
import { useId } from "preact/hooks";
import { edited, withLf } from "../line-breaks.ts";

interface TextFieldProps {
  readonly value: string;
  readonly onChange: (value: string) => void;
  /** The label that is shown above it. */
  readonly children?: ComponentChildren;
  /** Otherwise, the one that is only read out. */
  readonly label?: string;
  readonly placeholder?: string;
  /** The fewest lines that it shows. */
  readonly rows?: number;
  readonly isCovered?: boolean;
  /** Enter does nothing. Line breaks that are stored or pasted still stay. */
  readonly isOneLine?: boolean;
}

const ROWS_MAX = 12;

/** A field for text that must be stored exactly. An `input` would drop its line breaks, and a phone would correct it. */
export function TextField({
  value,
  onChange,
  children,
  label,
  placeholder,
  rows = 1,
  isCovered,
  isOneLine,
}: TextFieldProps) {
  const shown = withLf(value);
  const id = useId();
  return (
    <div class="text-field">
      {children && <label for={id}>{children}</label>}
      <textarea
        id={id}
        class={isCovered ? "mono covered" : "mono"}
        aria-label={label}
        placeholder={placeholder}
        rows={Math.max(rows, shown.split("\n", ROWS_MAX).length)}
        style={{ "--rows": rows }}
        spellcheck={false}
        autocomplete="off"
        autocapitalize="off"
        autoCorrect="off"
        value={shown}
        onKeyDown={(event) => isOneLine && event.key === "Enter" && !event.isComposing && event.preventDefault()}
        onInput={({ currentTarget }) => onChange(edited(value, currentTarget.value))}
      />
    </div>
  );
}
