import { useSignal } from "@preact/signals";
import { ApiError } from "@steppe/api-client";
import { useLayoutEffect, useRef } from "preact/hooks";
import { tokenOf, useOwnToken } from "../api/own-token.ts";
import { isSigningIn, setToken, token } from "../api/request.ts";
import { reasonOf } from "./problem.tsx";

/** Says who is signed in, and opens the dialog. A cluster without ACLs has none. */
export function TokenButton() {
  const value = useOwnToken();
  if (token.value === "" && !value) return null;
  return (
    <button type="button" class="token" onClick={() => (isSigningIn.value = true)}>
      {token.value === "" ? "Sign in" : "Token"}
      {token.value !== "" && value?.Name && <span class="name">: {value.Name}</span>}
    </button>
  );
}

/** Signs in, changes the token, and signs out. */
export function TokenDialog() {
  const dialog = useRef<HTMLDialogElement>(null);
  const isOpen = isSigningIn.value;
  useLayoutEffect(() => (isOpen ? dialog.current?.showModal() : dialog.current?.close()), [isOpen]);
  // The `close` event comes late, and would close a dialog that has been opened again.
  return (
    <dialog ref={dialog} onCancel={() => (isSigningIn.value = false)} aria-labelledby="token-title">
      {isOpen && <TokenForm />}
    </dialog>
  );
}

function TokenForm() {
  const field = useRef<HTMLInputElement>(null);
  const refusal = useSignal<Error | undefined>(undefined);
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const secret = field.current?.value.trim() ?? "";
    refusal.value = undefined;
    try {
      await tokenOf(secret);
      // Unless the dialog was closed meanwhile.
      if (field.current) setToken(secret);
    } catch (error) {
      refusal.value = error as Error;
      field.current?.select();
    }
  };
  const isSignedIn = token.value !== "";
  const error = refusal.value;
  return (
    <form onSubmit={submit}>
      <h2 id="token-title">{isSignedIn ? "Change the ACL token" : "ACL token required"}</h2>
      <label>
        Secret ID
        <input
          ref={field}
          type="password"
          autocomplete="off"
          required
          pattern="\s*[!-~]+\s*"
          title="A token's secret ID"
        />
      </label>
      {error && (
        <p class="problem" role="alert">
          {error instanceof ApiError && error.status === 403 ? error.message : reasonOf(error)}
        </p>
      )}
      <p class="faint">
        The UI's tabs keep the token until you close the last one. Signing out also discards unsaved drafts.
      </p>
      <p class="buttons">
        <button type="submit" class="main">
          Use token
        </button>
        {isSignedIn && (
          <button type="button" onClick={() => setToken("")}>
            Sign out
          </button>
        )}
        <button type="button" onClick={() => (isSigningIn.value = false)}>
          Cancel
        </button>
      </p>
    </form>
  );
}
