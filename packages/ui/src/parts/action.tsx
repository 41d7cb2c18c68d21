import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { reasonOf } from "./problem.tsx";

/** One answer to an action's question. */
export interface Choice {
  readonly label: string;
  readonly run: () => Promise<unknown>;
}

interface ActionProps {
  readonly children: ComponentChildren;
  /** Choices are offered with `confirm`, in place of "Yes". */
  readonly run: Choice["run"] | readonly Choice[];
  /** Asked before, for what cannot be undone. */
  readonly confirm?: string | undefined;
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
  const act = async (chosen: Choice["run"]) => {
    state.value = "busy";
    try {
      await chosen();
      state.value = "idle";
    } catch (error) {
      state.value = error instanceof Error ? error : new Error(String(error));
    }
  };
  const set = (value: "idle" | "asking") => {
    state.value = value;
  };
  const { value } = state;
  const isYesOrNo = typeof run === "function";
  if (value === "asking") {
    return (
      <fieldset>
        <legend>{confirm}</legend>
        <span class="answers">
          {isYesOrNo ? (
            <button type="button" class="danger" onClick={() => act(run)} ref={focusOnce}>
              Yes
            </button>
          ) : (
            run.map((it) => (
              <button key={it.label} type="button" class={tone === "danger" ? tone : ""} onClick={() => act(it.run)}>
                {it.label}
              </button>
            ))
          )}
          {/* A second Enter must not choose all regions. */}
          <button type="button" onClick={() => set("idle")} ref={isYesOrNo ? null : focusOnce}>
            {isYesOrNo ? "No" : "Cancel"}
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
        onClick={() => (isYesOrNo && confirm === undefined ? act(run) : set("asking"))}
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
