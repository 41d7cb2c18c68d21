// The browser restores a page's position too early: its content is loaded afterwards.

/** The content has this long to come. */
const RESTORE_MS = 3000;

history.scrollRestoration = "manual";
// Enter on a link is a click too.
addEventListener("click", ({ target }) => {
  if (target instanceof Element && target.closest("a")) history.replaceState({ top: scrollY }, "");
});

/** Goes to the top of a new page, or after Back to where the user was. Returns what stops it. */
export function restoreScroll(): () => void {
  const { top = 0 } = (history.state ?? {}) as { readonly top?: number };
  scrollTo(0, top);
  const growth = new ResizeObserver(() => (scrollY + 1 < top ? scrollTo(0, top) : growth.disconnect()));
  growth.observe(document.body);
  setTimeout(() => growth.disconnect(), RESTORE_MS);
  return () => growth.disconnect();
}

/** The `ref` of an answer that may appear below the screen. */
export function reveal(element: HTMLElement | null): void {
  element?.scrollIntoView({ block: "nearest" });
}
