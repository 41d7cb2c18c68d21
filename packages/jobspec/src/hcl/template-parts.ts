import type { Expression, TemplatePart } from "./ast.ts";
import { NESTING_MAX } from "./cursor.ts";
import { errorAt, type Place } from "./source.ts";

export type Directive =
  | { readonly word: "if"; readonly condition: Expression }
  | { readonly word: "else" | "endif" | "endfor" }
  | {
      readonly word: "for";
      readonly keyName: string | undefined;
      readonly valueName: string;
      readonly collection: Expression;
    };

interface Trim {
  /** `~` after the opening brace or before the closing one: the white space on that side goes. */
  readonly before: boolean;
  readonly after: boolean;
}

/** A template in the order it is written, its directives not yet paired. */
export type Segment =
  | { readonly kind: "text"; readonly text: string }
  | ({ readonly kind: "interpolation"; readonly value: Expression; readonly written: string } & Trim)
  | ({ readonly kind: "directive"; readonly directive: Directive; readonly at: Place } & Trim);

/** How a template is written. In a heredoc, `~` reaches no further than the nearest line break. */
export type Form = "string" | "<<" | "<<-" | "<<- of HCL 1";

/** Applies `~`, then `<<-`, then pairs `if`/`else`/`endif` and `for`/`endfor`. */
export function buildTemplate(segments: readonly Segment[], at: Place, form: Form): readonly TemplatePart[] {
  const trimmed = trim(form === "string" ? segments : byLine(segments));
  const builder = new Builder(joinTexts(form.startsWith("<<-") ? stripIndent(trimmed, form) : trimmed), at);
  return builder.parts([]).parts;
}

/** Splits texts after each line break. */
function byLine(segments: readonly Segment[]): Segment[] {
  return segments.flatMap((segment): Segment[] =>
    segment.kind === "text" ? segment.text.split(/(?<=\n)/).map((text) => ({ kind: "text", text })) : [segment],
  );
}

function trim(segments: readonly Segment[]): Segment[] {
  return segments.map((segment, i): Segment => {
    if (segment.kind !== "text") return segment;
    const previous = segments[i - 1];
    const next = segments[i + 1];
    let { text } = segment;
    if (previous !== undefined && previous.kind !== "text" && previous.after) text = text.trimStart();
    if (next !== undefined && next.kind !== "text" && next.before) text = text.trimEnd();
    return { kind: "text", text };
  });
}

/** Joins adjacent texts, and drops empty ones. */
function joinTexts(segments: readonly Segment[]): Segment[] {
  const joined: Segment[] = [];
  for (const segment of segments) {
    const last = joined.at(-1);
    if (segment.kind !== "text") joined.push(segment);
    else if (last?.kind === "text") joined[joined.length - 1] = { kind: "text", text: last.text + segment.text };
    else if (segment.text !== "") joined.push(segment);
  }
  return joined;
}

type Closer = "else" | "endif" | "endfor";

class Builder {
  readonly #segments: readonly Segment[];
  readonly #at: Place;
  #next = 0;
  #depth = 0;

  constructor(segments: readonly Segment[], at: Place) {
    this.#segments = segments;
    this.#at = at;
  }

  /** Parts up to one of the closers, which is consumed; with none given, up to the end. */
  parts(closers: readonly Closer[]): { parts: TemplatePart[]; closer: Closer | undefined } {
    const parts: TemplatePart[] = [];
    for (;;) {
      const segment = this.#segments[this.#next++];
      if (segment === undefined) {
        if (closers.length === 0) return { parts, closer: undefined };
        throw errorAt(this.#at, `template directive is not closed; "%{ ${closers.at(-1)} }" is missing`);
      }
      if (segment.kind === "text") parts.push(segment);
      else if (segment.kind === "interpolation") {
        const { kind, value, written } = segment;
        parts.push({ kind, value, written });
      } else if (segment.directive.word === "if") parts.push(this.#condition(segment.directive.condition));
      else if (segment.directive.word === "for")
        parts.push({ ...forHead(segment.directive), body: this.#nested(["endfor"]).parts });
      else if (closers.includes(segment.directive.word)) return { parts, closer: segment.directive.word };
      else throw errorAt(segment.at, `"%{ ${segment.directive.word} }" has no matching opening directive`);
    }
  }

  #nested(closers: readonly Closer[]): ReturnType<Builder["parts"]> {
    if (++this.#depth > NESTING_MAX) throw errorAt(this.#at, `nested more than ${NESTING_MAX} levels deep`);
    const found = this.parts(closers);
    this.#depth--;
    return found;
  }

  #condition(condition: Expression): TemplatePart {
    const yes = this.#nested(["else", "endif"]);
    const no = yes.closer === "else" ? this.#nested(["endif"]).parts : [];
    return { kind: "if", condition, yes: yes.parts, no };
  }
}

function forHead(directive: Directive & { word: "for" }) {
  const { keyName, valueName, collection } = directive;
  return { kind: "for", keyName, valueName, collection } as const;
}

/**
 * `<<-`: takes the common indent off each line. A line that `~` has joined to the one before has no indent. A line of
 * only white space does not count, and in HCL 2 it does not change either.
 */
function stripIndent(lines: readonly Segment[], form: Form): Segment[] {
  const indents = lines.map((segment, i) => {
    const previous = lines[i - 1];
    if (previous !== undefined && !(previous.kind === "text" && previous.text.endsWith("\n"))) return undefined;
    if (segment.kind !== "text") return { width: 0, isBlank: false };
    const isBlank = /^\p{White_Space}*\n$/u.test(segment.text);
    return { width: segment.text.search(/[\P{White_Space}\r\n]|$/u), isBlank };
  });
  const common = indents.reduce((least, it) => (it?.isBlank === false ? Math.min(least, it.width) : least), Infinity);
  return lines.map((segment, i) => {
    const indent = indents[i];
    if (segment.kind !== "text" || indent === undefined || (indent.isBlank && form === "<<-")) return segment;
    return { kind: "text", text: segment.text.slice(Math.min(common, indent.width)) };
  });
}
