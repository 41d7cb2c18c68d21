// Go's Sprintf, for the verbs that make sense in a template.
import { bytesOf, goQuote } from "./bytes.ts";
import { floatText, goString, kindOf } from "./value.ts";

const VERB = /%([-+# 0]*)(\*|\d+)?(?:\.(\*|\d+)?)?(?:\[(\d+)\])?(.)/gsu;
const WIDTH_MAX = 1_000_000;

interface Verb {
  readonly flags: string;
  readonly precision: number | undefined;
  readonly letter: string;
}

export function sprintf(format: string, args: readonly unknown[]): string {
  let next = 0;
  let isIndexed = false;
  const text = format.replace(
    VERB,
    (whole, flags: string, width?: string, precision?: string, ...[index, letter = ""]: (string | undefined)[]) => {
      if (letter === "%") return "%";
      isIndexed ||= index !== undefined;
      const number = (given: string | undefined) => (given === "*" ? Number(args[next++]) : given && Number(given));
      const [wide, exact] = [number(width) || 0, number(precision)];
      if (index !== undefined) {
        if (Number(index) < 1 || Number(index) > args.length) return `%!${letter}(BADINDEX)`;
        next = Number(index) - 1;
      }
      if (next >= args.length) return `%!${letter}(MISSING)`;
      const verb = { flags, letter, precision: whole.includes(".") ? exact || 0 : undefined };
      return padded(formatted(verb, args[next++]), flags, Math.min(Math.abs(wide), WIDTH_MAX), wide < 0);
    },
  );
  if (isIndexed || next >= args.length) return text;
  const extra = args.slice(next).map((arg) => `${typeName(arg)}=${goString(arg)}`);
  return `${text}%!(EXTRA ${extra.join(", ")})`;
}

function formatted({ flags, precision, letter }: Verb, value: unknown): string {
  const signed = (text: string) =>
    text.startsWith("-") ? text : flags.includes("+") ? `+${text}` : flags.includes(" ") ? ` ${text}` : text;
  const hash = flags.includes("#");
  switch (letter) {
    case "v":
      return typeof value === "string" && hash ? goQuote(value) : goString(value);
    case "T":
      return typeName(value);
    case "t":
      if (typeof value === "boolean") return String(value);
      break;
    case "s":
      if (["string", "struct", "list", "map"].includes(kindOf(value))) {
        return precision === undefined ? goString(value) : [...goString(value)].slice(0, precision).join("");
      }
      break;
    case "q":
      if (typeof value === "bigint") return `'${String.fromCodePoint(Number(value))}'`;
      if (Array.isArray(value)) return `[${value.map((it) => goQuote(goString(it))).join(" ")}]`;
      if (["string", "struct"].includes(kindOf(value))) return goQuote(goString(value));
      break;
    case "d":
      if (typeof value === "bigint") return signed(String(value));
      break;
    case "b":
    case "o":
    case "x":
    case "X":
      return based(letter, hash, value) ?? bad(letter, value);
    case "c":
      if (typeof value === "bigint") return String.fromCodePoint(Number(value));
      break;
    case "U":
      if (typeof value === "bigint") return `U+${value.toString(16).toUpperCase().padStart(4, "0")}`;
      break;
    case "e":
    case "f":
    case "F":
    case "g":
      if (typeof value === "number") return signed(decimal(letter, value, precision));
      break;
  }
  return bad(letter, value);
}

function bad(letter: string, value: unknown): string {
  return value === undefined || value === null
    ? `%!${letter}(<nil>)`
    : `%!${letter}(${typeName(value)}=${goString(value)})`;
}

const BASES = { b: [2, "0b"], o: [8, "0"], x: [16, "0x"], X: [16, "0X"] } as const;

function based(letter: keyof typeof BASES, hash: boolean, value: unknown): string | undefined {
  const [base, prefix] = BASES[letter];
  const digits =
    typeof value === "bigint"
      ? value.toString(base).replace(/^(-?)/, hash ? `$1${prefix}` : "$1")
      : typeof value === "string" && base === 16
        ? (hash ? prefix : "") + bytesOf(value).toString("hex")
        : undefined;
  return letter === "X" ? digits?.toUpperCase() : digits;
}

function decimal(letter: "e" | "f" | "F" | "g", value: number, precision: number | undefined): string {
  if (!Number.isFinite(value)) return floatText(value);
  if (letter === "e") return value.toExponential(precision ?? 6).replace(/e([+-])(\d)$/, "e$10$2");
  if (letter === "g")
    return floatText(precision === undefined ? value : Number(value.toPrecision(Math.max(1, precision))));
  return value.toFixed(Math.min(precision ?? 6, 100));
}

function padded(text: string, flags: string, width: number, left: boolean): string {
  if (width === 0) return text;
  const missing = width - [...text].length;
  if (missing <= 0) return text;
  if (left || flags.includes("-")) return text + " ".repeat(missing);
  if (!flags.includes("0")) return " ".repeat(missing) + text;
  const sign = /^[+-]/.exec(text)?.[0] ?? "";
  return sign + "0".repeat(missing) + text.slice(sign.length);
}

const TYPES = {
  nil: "<nil>",
  bool: "bool",
  string: "string",
  int: "int",
  float: "float64",
  list: "[]interface {}",
  map: "map[string]interface {}",
  struct: "struct",
  func: "func",
} as const;

export function typeName(value: unknown): string {
  return TYPES[kindOf(value)];
}
