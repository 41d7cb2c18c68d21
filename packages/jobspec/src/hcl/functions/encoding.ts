import { parseNumber, toJsonText, toText, type Value } from "../value.ts";
import { type FunctionTable, refuse, taking } from "./function.ts";

// Values are walked by recursion; what comes out of a string is not bounded by the source's own nesting.
const JSON_DEPTH_MAX = 200;

export const ENCODING_FUNCTIONS: FunctionTable = {
  jsonencode: taking(1, 1, (value = null) =>
    // Go escapes what would mean something in HTML or JavaScript.
    toJsonText(value).replace(/[<>&\u2028\u2029]/g, (it) => `\\u${it.charCodeAt(0).toString(16).padStart(4, "0")}`),
  ),
  jsondecode: taking(1, 1, (text = null) => {
    const json = toText(text);
    if (depthOf(json) > JSON_DEPTH_MAX) return refuse(`nested more than ${JSON_DEPTH_MAX} levels deep`);
    try {
      return JSON.parse(json, exactNumber as (key: string, value: unknown) => unknown) as Value;
    } catch (cause) {
      if (cause instanceof SyntaxError) return refuse(`malformed JSON: ${cause.message}`);
      throw cause;
    }
  }),
  base64encode: taking(1, 1, (text = null) =>
    btoa(new TextEncoder().encode(toText(text)).reduce((bytes, byte) => bytes + String.fromCharCode(byte), "")),
  ),
  base64decode: taking(1, 1, (text = null) => {
    const encoded = toText(text);
    if (!/^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/.test(encoded))
      return refuse("malformed base64");
    const bytes = Uint8Array.from(atob(encoded), (character) => character.charCodeAt(0));
    try {
      return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
    } catch (cause) {
      if (cause instanceof TypeError) return refuse("the decoded bytes are not UTF-8 text");
      throw cause;
    }
  }),
};

/** The engine gives the text of each number as a third argument, which the library's types do not know yet. */
function exactNumber(_: string, value: Value, { source }: { readonly source?: string }): Value {
  return typeof value === "number" && source !== undefined ? (parseNumber(source) ?? value) : value;
}

function depthOf(json: string): number {
  let [depth, deepest] = [0, 0];
  for (const [bracket] of json.replace(/"(?:[^"\\]|\\.)*"/g, "").matchAll(/[[\]{}]/g)) {
    depth += bracket === "[" || bracket === "{" ? 1 : -1;
    deepest = Math.max(deepest, depth);
  }
  return deepest;
}
