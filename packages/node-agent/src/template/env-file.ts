import { setOwn } from "@steppe/model";

const LINE = /^(?:export\s+)?([A-Za-z_][\w./]*)\s*=\s*(.*)$/s;
/** One token of a value: a JSON string, a single-quoted literal, a comment, or unquoted text. */
const TOKEN = /("(?:[^"\\]|\\.)*")|'([^']*)'|(#.*)|([^"'#]+)/y;

/** Parses `KEY=value` lines. Throws an error with the line number if a line is malformed. */
export function parseEnvFile(text: string): Record<string, string> {
  const variables: Record<string, string> = {};
  for (const [i, line] of text.split("\n").entries()) {
    const trimmed = line.trim();
    if (trimmed === "" || trimmed.startsWith("#")) continue;
    const [, key, value] = LINE.exec(trimmed) ?? [];
    if (key === undefined || value === undefined) throw new Error(`line ${i + 1} is not KEY=value`);
    setOwn(variables, key, readValue(value, i + 1));
  }
  return variables;
}

function readValue(text: string, line: number): string {
  let value = "";
  for (let at = 0; at < text.length; at = TOKEN.lastIndex) {
    TOKEN.lastIndex = at;
    const [, json, quoted, comment, plain] = TOKEN.exec(text) ?? [];
    if (comment !== undefined) return value.trimEnd();
    if (json !== undefined) value += unquoted(json, line);
    else if (quoted === undefined && plain === undefined) throw new Error(`line ${line}: unmatched ${text[at]}`);
    else value += quoted ?? plain;
  }
  return value;
}

function unquoted(json: string, line: number): string {
  try {
    return JSON.parse(json);
  } catch {
    throw new Error(`line ${line}: invalid escape sequence in ${json}`);
  }
}
