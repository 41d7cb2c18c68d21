// What the user has typed and not yet saved. It outlives its form, so that a step back, a reload or someone else's
// change does not lose it. It is kept like the token: in this tab, until the user signs out.
import { signal } from "@preact/signals";
import { token } from "./api/request.ts";

const KEPT = "steppe-drafts";

const drafts = signal<ReadonlyMap<string, unknown>>(new Map(JSON.parse(sessionStorage.getItem(KEPT) ?? "[]")));

let wasSignedIn = false;
token.subscribe((secret) => {
  if (wasSignedIn && secret === "") keep(new Map());
  wasSignedIn = secret !== "";
});

function keep(all: ReadonlyMap<string, unknown>): void {
  drafts.value = all;
  try {
    sessionStorage.setItem(KEPT, JSON.stringify([...all]));
  } catch (error) {
    // An older draft must not come back after a reload.
    sessionStorage.removeItem(KEPT);
    console.warn("the drafts are too large to outlast a reload", error);
  }
}

export interface Draft<T> {
  /** What the form shows. */
  readonly value: T;
  readonly isEdited: boolean;
  change(changes: Partial<T>): void;
  discard(): void;
  /**
   * Runs the write of `value`, drops the draft, and goes to the address that the write resolves with. If the user has
   * typed on meanwhile, the draft and the page stay, and it resolves with words that say so.
   */
  submit(write: () => Promise<string>): Promise<string | undefined>;
}

/** The draft of the form `name`, or else what is `stored`. `T` must survive JSON. */
export function draftOf<T extends object>(name: readonly string[], stored: T): Draft<T> {
  const key = JSON.stringify(name);
  const current = (): T => (drafts.value.get(key) as T | undefined) ?? stored;
  const set = (value: T): void => {
    const all = new Map(drafts.value);
    if (JSON.stringify(value) === JSON.stringify(stored)) all.delete(key);
    else all.set(key, value);
    keep(all);
  };
  const value = current();
  return {
    value,
    isEdited: drafts.value.has(key),
    change: (changes) => set({ ...current(), ...changes }),
    discard: () => set(stored),
    async submit(write) {
      const { hash } = location;
      const next = await write();
      if (drafts.value.has(key) && current() !== value) return "Done, without what you have typed since.";
      set(stored);
      if (location.hash === hash) location.hash = next;
      return undefined;
    },
  };
}
