import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { reasonOf } from "./problem.tsx";

interface ActionProps {
  readonly children: ComponentChildren;
  readonly run: () => Promise<unknown>;
  /** Asked before, for what cannot be undone. */
  readonly confirm?: string;
  readonly tone?: "plain" | "main" | "danger";
  readonly disabled?: boolean;
  /** For where the words alone do not say of what. */
  readonly label?: string;
}

/** An inline ref would run at each render, and take the focus back from "No". */
function focusOnce(element: HTMLElement | null): void {
  element?.focus();
}

/** A button that does something, and says so when it was not done. */
export function Action({ children, run, confirm, tone = "plain", disabled = false, label }: ActionProps) {
  const state = useSignal<"idle" | "asking" | "busy" | Error>("idle");
  const act = async () => {
    state.value = "busy";
    try {
      await run();
      state.value = "idle";
    } catch (error) {
      state.value = error instanceof Error ? error : new Error(String(error));
    }
  };
  const set = (value: "idle" | "asking") => {
    state.value = value;
  };
  const { value } = state;
  if (value === "asking") {
    return (
      <fieldset>
        <legend>{confirm}</legend>
        <span class="answers">
          <button type="button" class="danger" onClick={act} ref={focusOnce}>
            Yes
          </button>
          <button type="button" onClick={() => set("idle")}>
            No
          </button>
        </span>
      </fieldset>
    );
  }
  return (
    <span class="action">
      <button
        type="button"
        class={tone}
        disabled={disabled || value === "busy"}
        aria-busy={value === "busy"}
        aria-label={label}
        onClick={confirm === undefined ? act : () => set("asking")}
      >
        {children}
      </button>
      {value instanceof Error && (
        <span class="problem" role="alert">
          {reasonOf(value)}
        </span>
      )}
    </span>
  );
}
