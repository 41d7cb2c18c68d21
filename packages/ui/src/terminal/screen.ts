import { FitAddon } from "@xterm/addon-fit";
import { Terminal } from "@xterm/xterm";
import "@xterm/xterm/css/xterm.css";

const THEMES = {
  dark: { background: "#12161a", foreground: "#e6ebe8" },
  light: { background: "#ffffff", foreground: "#1b2420", cursor: "#0f6b54", selectionBackground: "#0f6b5444" },
};
/** The key code of any key that an input method or a phone's keyboard handles. */
const INPUT_METHOD = 229;

/** A terminal that fills `place`, for as long as the page is open. */
export function openScreen(place: HTMLElement): Terminal {
  const terminal = new Terminal({ cursorBlink: true, fontSize: 14, lineHeight: 1.2, screenReaderMode: true });
  const dark = matchMedia("(prefers-color-scheme: dark)");
  dark.onchange = () => {
    terminal.options.theme = dark.matches ? THEMES.dark : THEMES.light;
  };
  dark.dispatchEvent(new Event("change"));
  const fit = new FitAddon();
  terminal.loadAddon(fit);
  terminal.open(place);
  fit.fit();
  new ResizeObserver(() => fit.fit()).observe(place);
  terminal.attachCustomKeyEventHandler(({ key, shiftKey }) => !(key === "Tab" && shiftKey));
  takeInsertedText(terminal, terminal.textarea as HTMLTextAreaElement);
  return terminal;
}

/** In screen reader mode, xterm takes keys, compositions and pastes, but drops other text, such as dictation and emoji. */
function takeInsertedText(terminal: Terminal, field: HTMLTextAreaElement): void {
  /** Whether xterm takes the next insertion, as the result of a key. */
  let isTaken = false;
  terminal.onKey(() => (isTaken = true));
  field.addEventListener("keydown", ({ keyCode }) => (isTaken ||= keyCode === INPUT_METHOD), { capture: true });
  for (const name of ["keyup", "blur"]) field.addEventListener(name, () => (isTaken = false));
  // xterm reads a composition from the end of the field, but keys such as Home move the caret.
  field.addEventListener("compositionstart", () => field.setSelectionRange(field.value.length, field.value.length));
  field.addEventListener("beforeinput", ({ inputType, data }) => {
    if (!isTaken && inputType === "insertText" && data) terminal.input(data.replace(/\r?\n/g, "\r"));
    isTaken = false;
  });
}
