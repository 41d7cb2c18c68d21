import { signal, useSignal } from "@preact/signals";
import type { ComponentChildren, VNode } from "preact";
import { isValidElement } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { reveal } from "../scroll.ts";
import { Failure } from "./problem.tsx";

/** One answer to an action's question. */
export interface Choice {
  readonly label: string;
  /** If it resolves with a string or an element, that is shown as its confirmation. */
  readonly run: () => Promise<unknown>;
}

interface ActionProps {
  readonly children: ComponentChildren;
  /** Choices are offered with `confirm`, in place of "Yes". */
  readonly run: Choice["run"] | readonly Choice[];
  /** The question that is asked first. A write names its place here, unless its button does. */
  readonly confirm?: string | undefined;
  readonly tone?: "plain" | "main" | "danger";
  readonly disabled?: boolean;
  /** For where the words alone do not say of what. */
  readonly label?: string;
}

interface Outcome {
  readonly of: object;
  readonly error?: Error;
  readonly done?: string | VNode;
}

/** An outcome is about the page as it was, so it is shown only until the user's next action or input. */
const outcomes = signal<readonly Outcome[]>([]);
const forgetOutcomes = () => {
  if (outcomes.value.length > 0) outcomes.value = [];
};
addEventListener("input", forgetOutcomes);

/** A button that does something once, and says how it went. */
export function Action({ children, run, confirm, tone = "plain", disabled = false, label }: ActionProps) {
  const state = useSignal<"idle" | "asking" | "busy">("idle");
  const button = useRef<HTMLButtonElement>(null);
  const answer = useRef<HTMLButtonElement>(null);
  const isAsking = state.value === "asking";
  const wasAsking = useRef(false);
  useLayoutEffect(() => {
    if (isAsking) answer.current?.focus();
    else if (wasAsking.current) button.current?.focus();
    wasAsking.current = isAsking;
  }, [isAsking]);

  const act = async (chosen: Choice["run"]) => {
    state.value = "busy";
    const outcome = await outcomeOf(chosen);
    outcomes.value = [...outcomes.value, { of: state, ...outcome }];
    state.value = "idle";
  };
  const ask = () => (state.value = "asking");
  const cancel = () => (state.value = "idle");
  /** The second half of a double click would act again, or answer a question that nobody has read. */
  const once = (handle: () => unknown) => ({
    type: "button" as const,
    onClick: ({ detail }: MouseEvent) => {
      if (detail > 1 || state.value === "busy") return;
      forgetOutcomes();
      handle();
    },
    onKeyDown: (event: KeyboardEvent) => {
      if (event.key === "Escape" && isAsking) cancel();
    },
  });

  const isYesOrNo = typeof run === "function";
  if (isAsking) {
    return (
      <fieldset>
        <legend>{confirm}</legend>
        <span class="answers">
          {(isYesOrNo ? [{ label: "Yes", run }] : run).map((it) => (
            <button key={it.label} class={tone} {...once(() => act(it.run))} ref={isYesOrNo ? answer : null}>
              {it.label}
            </button>
          ))}
          {/* A second Enter must not choose all regions. */}
          <button {...once(cancel)} ref={isYesOrNo ? null : answer}>
            {isYesOrNo ? "No" : "Cancel"}
          </button>
        </span>
      </fieldset>
    );
  }
  const { error, done } = outcomes.value.find(({ of }) => of === state) ?? {};
  // A busy button is not disabled, because it would lose the focus.
  const isBusy = state.value === "busy";
  return (
    <span class="action">
      <button
        ref={button}
        class={tone}
        disabled={disabled && !isBusy}
        aria-busy={isBusy}
        aria-disabled={isBusy || undefined}
        aria-label={label}
        {...once(() => (isYesOrNo && confirm === undefined ? act(run) : ask()))}
      >
        {children}
      </button>
      {error && (
        <span class="problem" role="alert" ref={reveal}>
          <Failure error={error} />
        </span>
      )}
      {done && (
        <span class="good" role="status">
          {done}
        </span>
      )}
    </span>
  );
}

async function outcomeOf(run: Choice["run"]): Promise<Omit<Outcome, "of">> {
  try {
    const done = await run();
    return typeof done === "string" || isValidElement(done) ? { done } : {};
  } catch (error) {
    return { error: error instanceof Error ? error : new Error(String(error)) };
  }
}
