import { useEffect, useRef } from "preact/hooks";

interface SearchProps {
  readonly label: string;
  readonly value: string;
  readonly onChange: (value: string) => void;
  /** Called after `onChange`, which Enter does not keep waiting. */
  readonly onEnter?: () => void;
  /** At once. */
  readonly hasFocus?: boolean;
}

const PAUSE_MS = 250;

/** A field that searches while one types. `/` leads to it from anywhere on the page. */
export function Search({ label, value, onChange, onEnter, hasFocus = false }: SearchProps) {
  const field = useRef<HTMLInputElement>(null);
  const timer = useRef<ReturnType<typeof setTimeout>>(undefined);
  useEffect(() => {
    if (hasFocus) field.current?.focus();
    const onKey = (event: KeyboardEvent) => {
      const isTyping =
        event.target instanceof Element && event.target.closest("input, textarea, select, [contenteditable]");
      if (event.key !== "/" || isTyping || event.ctrlKey || event.metaKey) return;
      event.preventDefault();
      field.current?.focus();
    };
    addEventListener("keydown", onKey);
    return () => {
      removeEventListener("keydown", onKey);
      // It would search on the next page.
      clearTimeout(timer.current);
    };
  }, []);
  // A link or a step back can change the search too.
  useEffect(() => {
    if (field.current !== null && field.current !== document.activeElement) field.current.value = value;
  }, [value]);
  return (
    <input
      ref={field}
      type="search"
      aria-label={label}
      placeholder={hasFocus ? label : `${label} (press /)`}
      defaultValue={value}
      autocapitalize="off"
      onKeyDown={(event) => {
        if (event.key !== "Enter" || event.isComposing) return;
        // The rest of the key press would go to whatever has the focus next.
        event.preventDefault();
        clearTimeout(timer.current);
        onChange(event.currentTarget.value);
        onEnter?.();
      }}
      onInput={({ currentTarget }) => {
        clearTimeout(timer.current);
        timer.current = setTimeout(() => onChange(currentTarget.value), PAUSE_MS);
      }}
    />
  );
}
