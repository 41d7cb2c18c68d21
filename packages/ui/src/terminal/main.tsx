// A terminal in a task: `terminal.html#region=eu&allocation=…&task=web`.
import { useSignal } from "@preact/signals";
import type { Terminal } from "@xterm/xterm";
import { render } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { to } from "../address.ts";
import { isSigningIn, quietApi, token } from "../api/request.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { TokenButton, TokenDialog } from "../parts/token-dialog.tsx";
import { placeText } from "../place.ts";
import { openScreen } from "./screen.ts";
import { type Ending, runSession } from "./session.ts";
import "../style.css";
import "./terminal.css";

const { region = "", allocation = "", task = "" } = Object.fromEntries(new URLSearchParams(location.hash.slice(1)));
document.title = `${task} in ${region} – terminal`;
// Another link, pasted into this tab.
addEventListener("hashchange", () => location.reload());

/** A phone's keyboard lacks these, and a swipe does not scroll the screen. */
const TOUCH_KEYS = new Map<string, (terminal: Terminal) => void>([
  ["Ctrl+C", (it) => it.input("\x03")],
  ["Esc", (it) => it.input("\x1b")],
  ["Tab", (it) => it.input("\t")],
  ["↑", (it) => it.input(it.modes.applicationCursorKeysMode ? "\x1bOA" : "\x1b[A")],
  ["PgUp", (it) => it.scrollPages(-1)],
  ["PgDn", (it) => it.scrollPages(1)],
]);

function TerminalPage() {
  const place = useRef<HTMLDivElement>(null);
  const again = useRef<HTMLButtonElement>(null);
  const screen = useRef<Terminal>(undefined);
  const ending = useSignal<Ending | undefined>(undefined);
  const attempts = useSignal(0);
  const secret = token.value;
  const lastSecret = useRef(secret);
  const { value } = useLoaded("allocation", (signal) =>
    quietApi.call("GET /v1/allocation/{id}", { id: allocation, region, signal }),
  );
  useEffect(() => {
    screen.current ??= openScreen(place.current as HTMLElement);
    const terminal = screen.current;
    const hasSignedOut = secret === "" && lastSecret.current !== "";
    // What one token's session showed is not for the next.
    if (secret !== lastSecret.current) terminal.reset();
    lastSecret.current = secret;
    ending.value = hasSignedOut ? { text: "You have signed out, which closed the session." } : undefined;
    if (hasSignedOut) return;
    const over = new AbortController();
    void runSession(terminal, { region, allocation, task }, over.signal).then((it) => {
      if (over.signal.aborted) return;
      ending.value = it;
      if (it.needsToken) isSigningIn.value = true;
    });
    return () => over.abort();
  }, [secret, attempts.value]);
  useEffect(() => again.current?.focus(), [ending.value]);
  return (
    <>
      <header>
        <h1>
          {task} of{" "}
          <a href={`./${to(["allocations", allocation], { region })}`}>{value?.Name ?? allocation.slice(0, 8)}</a> in{" "}
          {placeText(value ? { region, namespace: value.Namespace } : { region })}
        </h1>
        <span class="faint keys">Shift+Tab leaves the terminal</span>
        <TokenButton />
      </header>
      <main>
        {ending.value && (
          <p class="notice buttons" role="alert">
            {ending.value.text}
            <button type="button" ref={again} onClick={() => attempts.value++}>
              Connect again
            </button>
          </p>
        )}
        <div ref={place} class="screen" />
        <p class="buttons touch-keys">
          {[...TOUCH_KEYS].map(([name, press]) => (
            // If the terminal lost the focus, the phone would put its keyboard away.
            <button
              key={name}
              type="button"
              onMouseDown={(event) => event.preventDefault()}
              onClick={() => screen.current && press(screen.current)}
            >
              {name}
            </button>
          ))}
        </p>
      </main>
      <TokenDialog />
    </>
  );
}

render(<TerminalPage />, document.getElementById("page") as HTMLElement);
