import { type Signal, useSignal } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import { useMayBePartial } from "../api/own-token.ts";
import { search } from "../api/search.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { listed } from "../listed.ts";
import { Copied } from "./copied.tsx";
import { Missing } from "./missing.tsx";
import { Problem } from "./problem.tsx";
import { Search } from "./search.tsx";

const SHOWN = 20;

/** The search over all regions. Enter opens the first match, and the arrow keys go through the others. */
export function Finder() {
  const dialog = useRef<HTMLDialogElement>(null);
  const text = useSignal("");
  const isOpen = useSignal(false);
  const opensFirst = useSignal(false);
  const show = () => {
    isOpen.value = true;
    dialog.current?.showModal();
    dialog.current?.querySelector("input")?.focus();
  };
  const close = () => dialog.current?.close();
  const end = () => {
    isOpen.value = false;
    text.value = "";
  };
  useEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      if (event.key !== "k" || !(event.ctrlKey || event.metaKey)) return;
      event.preventDefault();
      show();
    };
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, []);
  return (
    <>
      <button type="button" onClick={show} title="Ctrl+K">
        Search
      </button>
      <dialog ref={dialog} class="finder" aria-label="Search all regions" onClose={end} onKeyDown={moveFocus}>
        {isOpen.value && (
          <div class="filters">
            <Search
              label="Search by name or ID"
              value=""
              hasFocus
              onChange={(it) => {
                text.value = it.trim();
                opensFirst.value = false;
              }}
              onEnter={() => (opensFirst.value = true)}
            />
            <button type="button" onClick={close}>
              Close
            </button>
          </div>
        )}
        {text.value.length > 1 && <Matches text={text.value} opensFirst={opensFirst} onChosen={close} />}
      </dialog>
    </>
  );
}

function moveFocus(event: KeyboardEvent): void {
  const step = Number(event.key === "ArrowDown") - Number(event.key === "ArrowUp");
  if (step === 0) return;
  event.preventDefault();
  const stops = [...(event.currentTarget as HTMLElement).querySelectorAll<HTMLElement>("input, a")];
  stops.at((stops.indexOf(event.target as HTMLElement) + step) % stops.length)?.focus();
}

interface MatchesProps {
  readonly text: string;
  /** Enter may come before the matches do. */
  readonly opensFirst: Signal<boolean>;
  readonly onChosen: () => void;
}

function Matches({ text, opensFirst, onChosen }: MatchesProps) {
  const loaded = useLoaded(`find ${text}`, (signal) => search(text, signal));
  const { matches = [], missing } = loaded.value ?? {};
  const isPartial = useMayBePartial();
  const opened = opensFirst.value ? matches[0]?.href : undefined;
  useEffect(() => {
    if (opened === undefined) return;
    onChosen();
    location.hash = opened;
  }, [opened]);
  return (
    <>
      <Problem of={loaded} what="the results" />
      <Missing regions={missing} />
      <Copied />
      {loaded.value && matches.length === 0 && (
        <p class="faint">No results{isPartial && " that your token may read"}</p>
      )}
      <ul>
        {matches.slice(0, SHOWN).map(({ kind, name, regions, href }) => (
          <li key={`${kind} ${name} ${href}`}>
            <a href={href} onClick={onChosen}>
              {name}
            </a>{" "}
            {kind && (
              <span class="faint">
                {kind} in {listed(regions)}
              </span>
            )}
          </li>
        ))}
      </ul>
    </>
  );
}
