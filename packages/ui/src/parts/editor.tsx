import { useSignal } from "@preact/signals";
import { useEffect, useLayoutEffect, useRef } from "preact/hooks";
import { edited, withLf } from "../line-breaks.ts";
import type { OpenEditor } from "./code-mirror.ts";
import { TextField } from "./text-field.tsx";

interface EditorProps {
  readonly label: string;
  readonly value: string;
  readonly onChange: (value: string) => void;
}

/** A text field until the editor is there, which is a large script. */
export function Editor(props: EditorProps) {
  const place = useRef<HTMLDivElement>(null);
  const latest = useRef(props);
  latest.current = props;
  const editor = useSignal<OpenEditor | undefined>(undefined);
  useEffect(() => {
    const change = (text: string) => {
      const { value, onChange } = latest.current;
      if (text === withLf(value)) return;
      // The next edit may come before the next render.
      latest.current = { ...latest.current, value: edited(value, text) };
      onChange(latest.current.value);
    };
    import("./code-mirror.ts").then(
      ({ openEditor }) => {
        if (place.current === null) return;
        const field = place.current.parentElement?.querySelector("textarea:focus") as HTMLTextAreaElement | null;
        editor.value = openEditor(place.current, props.label, withLf(latest.current.value), change);
        if (field) editor.value.focus(field.selectionEnd);
      },
      // The field does as well.
      (error: unknown) => console.warn("the editor could not be loaded", error),
    );
    return () => editor.value?.close();
  }, []);
  useLayoutEffect(() => editor.value?.show(withLf(props.value)), [props.value]);
  return (
    <div class="editor">
      <div ref={place} />
      {editor.value === undefined && <TextField {...props} rows={22} />}
    </div>
  );
}
