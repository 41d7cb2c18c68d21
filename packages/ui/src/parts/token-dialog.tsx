import { useEffect, useRef } from "preact/hooks";
import { refused, token, useToken } from "../api/request.ts";

/** Asks for a token once something was refused for want of one. */
export function TokenDialog() {
  const dialog = useRef<HTMLDialogElement>(null);
  const why = refused.value;
  useEffect(() => {
    if (why !== undefined && dialog.current?.open === false) dialog.current.showModal();
    if (why === undefined) dialog.current?.close();
  }, [why]);
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const { secret } = (event.currentTarget as HTMLFormElement).elements as unknown as { secret: HTMLInputElement };
    useToken(secret.value.trim());
  };
  return (
    <dialog ref={dialog} onClose={() => (refused.value = undefined)} aria-labelledby="token-title">
      <form onSubmit={submit}>
        <h2 id="token-title">ACL token required</h2>
        <p>{token.value === "" ? "The request was denied:" : "The request was denied with the current token:"}</p>
        <p class="problem">{why}</p>
        <label>
          Secret ID
          <input name="secret" type="password" autocomplete="off" spellcheck={false} required />
        </label>
        <p class="faint">The token is stored in this browser tab until you close it.</p>
        <p class="buttons">
          <button type="submit" class="main">
            Use token
          </button>
          <button type="button" onClick={() => dialog.current?.close()}>
            Cancel
          </button>
        </p>
      </form>
    </dialog>
  );
}
