import { HighlightStyle, StreamLanguage, syntaxHighlighting } from "@codemirror/language";
import { EditorState } from "@codemirror/state";
import { tags } from "@lezer/highlight";
import { basicSetup, EditorView } from "codemirror";

const KEYWORD = /^(?:for|in|if|else|endif|endfor|null|true|false)\b/;

/** Enough of HCL to colour it. */
const hcl = StreamLanguage.define<{ isComment: boolean }>({
  name: "hcl",
  startState: () => ({ isComment: false }),
  token(stream, state) {
    if (state.isComment || stream.match("/*")) {
      state.isComment = stream.skipTo("*/") === null;
      if (state.isComment) stream.skipToEnd();
      else stream.match("*/");
      return "comment";
    }
    if (stream.eatSpace()) return null;
    if (stream.match(/^(?:#|\/\/).*/)) return "comment";
    if (stream.match(/^"(?:[^"\\]|\\.)*"?/)) return "string";
    if (stream.match(/^\d[\d.]*/)) return "number";
    if (stream.match(KEYWORD)) return "keyword";
    if (stream.match(/^[\w-]+(?=\s*=)/)) return "propertyName";
    if (stream.match(/^[\w-]+/)) return "typeName";
    stream.next();
    return null;
  },
  languageData: { commentTokens: { line: "#" } },
});

const colours = HighlightStyle.define([
  { tag: tags.comment, color: "var(--faint)" },
  { tag: tags.string, color: "var(--good)" },
  { tag: tags.number, color: "var(--busy)" },
  { tag: tags.keyword, color: "var(--busy)" },
  { tag: tags.typeName, color: "var(--main)" },
]);

const theme = EditorView.theme({
  "&": { color: "var(--ink)", backgroundColor: "var(--sheet)", minHeight: "20rem", maxHeight: "65vh" },
  "&.cm-focused": { outline: "2px solid var(--main)" },
  ".cm-scroller": { fontFamily: "var(--mono)", fontSize: "0.88rem" },
  ".cm-gutters": { backgroundColor: "var(--ground)", color: "var(--faint)", border: "none" },
  ".cm-activeLine, .cm-activeLineGutter": { backgroundColor: "color-mix(in srgb, var(--main) 7%, transparent)" },
  ".cm-panels, .cm-tooltip": { backgroundColor: "var(--ground)", color: "var(--ink)" },
  ".cm-panel :is(input, button), .cm-panel.cm-search [name=close]": { background: "var(--sheet)", color: "var(--ink)" },
  ".cm-cursor": { borderLeftColor: "var(--ink)" },
  "&.cm-focused .cm-selectionBackground, .cm-selectionBackground": {
    backgroundColor: "color-mix(in srgb, var(--main) 25%, transparent) !important",
  },
});

/** Left to itself, Chromium would give text that replaces a selection an inline style, which the page's policy refuses. */
const replaceSelection = EditorView.domEventHandlers({
  beforeinput({ inputType, data }, view) {
    if (inputType !== "insertText" || data === null || view.state.selection.main.empty) return false;
    view.dispatch(view.state.replaceSelection(data), { scrollIntoView: true, userEvent: "input.type" });
    return true;
  },
});

export interface OpenEditor {
  /** Replaces the text, if it differs. Undo does not go back beyond that: it would undo what someone else has changed. */
  show(text: string): void;
  focus(caret: number): void;
  close(): void;
}

export function openEditor(
  place: HTMLElement,
  label: string,
  text: string,
  onChange: (text: string) => void,
): OpenEditor {
  // In a shadow tree its styles are objects; in the document they would be elements, which the page's policy refuses.
  const root = place.shadowRoot ?? place.attachShadow({ mode: "open" });
  const stateOf = (doc: string) =>
    EditorState.create({
      doc,
      extensions: [
        basicSetup,
        hcl,
        syntaxHighlighting(colours),
        theme,
        replaceSelection,
        EditorView.contentAttributes.of({ "aria-label": label, tabindex: "0" }),
        EditorView.updateListener.of(({ docChanged, state }) => docChanged && onChange(state.doc.toString())),
      ],
    });
  const view = new EditorView({ root, parent: root, state: stateOf(text) });
  return {
    show(insert) {
      if (insert !== view.state.doc.toString()) view.setState(stateOf(insert));
    },
    focus(anchor) {
      view.dispatch({ selection: { anchor } });
      view.focus();
    },
    close: () => view.destroy(),
  };
}
