import type { Draft } from "../drafts.ts";
import { Action } from "./action.tsx";

/** Shows that a form has a draft, and drops it. */
export function Discard({ draft }: { readonly draft: Draft<unknown> }) {
  if (!draft.isEdited) return null;
  return (
    <Action confirm="Discard what you have typed?" run={async () => draft.discard()}>
      Discard draft
    </Action>
  );
}
