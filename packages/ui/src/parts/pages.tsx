import { useSignal } from "@preact/signals";

export interface Pages {
  /** What to ask for the page with; undefined for the first one. */
  readonly token: string | undefined;
  readonly number: number;
  next(token: string): void;
  back(): void;
}

/** Which page of a list that the server cuts is shown. `key`: what the list depends on; another one begins again. */
export function usePages(key: string): Pages {
  const tokens = useSignal<{ readonly key: string; readonly all: readonly string[] }>({ key, all: [] });
  const all = tokens.value.key === key ? tokens.value.all : [];
  return {
    token: all.at(-1),
    number: all.length + 1,
    next: (token) => (tokens.value = { key, all: [...all, token] }),
    back: () => (tokens.value = { key, all: all.slice(0, -1) }),
  };
}

export function PageButtons({ pages, nextToken, what }: { pages: Pages; nextToken: string; what: string }) {
  if (pages.number === 1 && nextToken === "") return null;
  return (
    <nav class="pages" aria-label={`Pages of ${what}`}>
      <button type="button" disabled={pages.number === 1} onClick={pages.back}>
        Previous
      </button>
      <span>Page {pages.number}</span>
      <button type="button" disabled={nextToken === ""} onClick={() => pages.next(nextToken)}>
        Next
      </button>
    </nav>
  );
}
