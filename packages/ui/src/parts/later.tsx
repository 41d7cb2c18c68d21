import { useSignal } from "@preact/signals";
import type { ComponentType } from "preact";
import { useEffect } from "preact/hooks";

/** A part of the page whose script is loaded when it is first shown. */
export function later<P extends object>(load: () => Promise<ComponentType<P>>): ComponentType<P> {
  let loaded: ComponentType<P> | undefined;
  return function Later(props: P) {
    const state = useSignal<"loading" | "there" | "failed">(loaded === undefined ? "loading" : "there");
    useEffect(() => {
      if (loaded !== undefined) return;
      load().then(
        (found) => {
          loaded = found;
          state.value = "there";
        },
        () => (state.value = "failed"),
      );
    }, []);
    if (state.value === "failed") return <p class="problem">This section failed to load. Reload the page.</p>;
    const Show = loaded;
    return Show === undefined ? <p class="loading">Loading …</p> : <Show {...props} />;
  };
}
