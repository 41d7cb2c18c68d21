// Keeps a keyboard user's place, whatever a page does to the element that has the focus.

/** If that element is removed or disabled, as after most actions, the nearest thing around it that remains gets the focus. */
export function keepFocus(): void {
  let path: readonly EventTarget[] = [];
  addEventListener("focusin", (event) => (path = event.composedPath()));
  // A click on nothing takes the focus away on purpose.
  addEventListener("pointerdown", () => (path = []));
  new MutationObserver(() => {
    const [focused, ...around] = path.filter((it) => it instanceof HTMLElement);
    if (focused === undefined || (focused.isConnected && !focused.matches(":disabled"))) return;
    path = [];
    // Not another button, which a second Enter would press.
    const nearest = around.find(
      (it) => it.isConnected && it.matches("main, dialog, main :is(.buttons, .title, .card, td)"),
    );
    if (nearest === undefined || ![focused, document.body].includes(document.activeElement as HTMLElement)) return;
    nearest.tabIndex = -1;
    nearest.focus({ preventScroll: true });
  }).observe(document.body, { subtree: true, childList: true, attributeFilter: ["disabled"] });

  // A held Enter would press a button again and again, and then whatever gets the focus next.
  addEventListener("keydown", (event) => {
    if (event.repeat && event.key === "Enter" && event.target instanceof HTMLButtonElement) event.preventDefault();
  });

  // Chromium gives the focus back after a dialog, but not the caret, and the field then ignores what is typed.
  const refocus = () => {
    const { activeElement: field } = document;
    if (!(field instanceof HTMLInputElement || field instanceof HTMLTextAreaElement)) return;
    field.blur();
    field.focus();
  };
  addEventListener("close", refocus, { capture: true });
}
