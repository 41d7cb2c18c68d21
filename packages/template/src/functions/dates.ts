// Times in the layouts of Go, which are written as one certain moment: Mon Jan 2 15:04:05 MST 2006.
const MONTHS = "January February March April May June July August September October November December".split(" ");
const DAYS = "Sunday Monday Tuesday Wednesday Thursday Friday Saturday".split(" ");

const two = (value: number) => String(value).padStart(2, "0");
const hour12 = (date: Date) => date.getUTCHours() % 12 || 12;
const fraction = (date: Date, digits: number) =>
  String(date.getUTCMilliseconds()).padStart(3, "0").padEnd(9, "0").slice(0, digits);

interface Zone {
  readonly name: string;
  /** Such as `+01:00`. */
  readonly offset: string;
}

const UTC: Zone = { name: "UTC", offset: "+00:00" };

/** As many digits as the layout has, with or without its colon. */
const offsetText = ({ offset }: Zone, part: string) =>
  (part.includes(":") ? offset : offset.replace(":", "")).slice(0, part.length);

/** Longest first where one begins like another. The date's UTC fields are those of the zone's clock. */
const PARTS: readonly (readonly [RegExp, (date: Date, part: string, zone: Zone) => string])[] = [
  [/January/y, (date) => MONTHS[date.getUTCMonth()] ?? ""],
  [/Jan/y, (date) => (MONTHS[date.getUTCMonth()] ?? "").slice(0, 3)],
  [/Monday/y, (date) => DAYS[date.getUTCDay()] ?? ""],
  [/Mon/y, (date) => (DAYS[date.getUTCDay()] ?? "").slice(0, 3)],
  [/MST/y, (_date, _part, zone) => zone.name],
  [/2006/y, (date) => String(date.getUTCFullYear()).padStart(4, "0")],
  [/01/y, (date) => two(date.getUTCMonth() + 1)],
  [/02/y, (date) => two(date.getUTCDate())],
  [/03/y, (date) => two(hour12(date))],
  [/04/y, (date) => two(date.getUTCMinutes())],
  [/05/y, (date) => two(date.getUTCSeconds())],
  [/06/y, (date) => two(date.getUTCFullYear() % 100)],
  [/15/y, (date) => two(date.getUTCHours())],
  [/PM/y, (date) => (date.getUTCHours() < 12 ? "AM" : "PM")],
  [/pm/y, (date) => (date.getUTCHours() < 12 ? "am" : "pm")],
  [/Z07:00|Z0700|Z07/y, (_, part, zone) => (zone.offset === UTC.offset ? "Z" : offsetText(zone, part))],
  [/-07:00|-0700|-07/y, (_, part, zone) => offsetText(zone, part)],
  [/[.,]0+(?!\d)/y, (date, part) => part[0] + fraction(date, part.length - 1)],
  [/[.,]9+(?!\d)/y, (date, part) => (part[0] + fraction(date, part.length - 1)).replace(/[.,]?0*$/, "")],
  [/_2/y, (date) => String(date.getUTCDate()).padStart(2)],
  [/1/y, (date) => String(date.getUTCMonth() + 1)],
  [/2/y, (date) => String(date.getUTCDate())],
  [/3/y, (date) => String(hour12(date))],
  [/4/y, (date) => String(date.getUTCMinutes())],
  [/5/y, (date) => String(date.getUTCSeconds())],
];

export const RFC3339 = "2006-01-02T15:04:05Z07:00";

export function formatGoTime(layout: string, wallNs: number, timeZone = "UTC"): string {
  // A double holds today's times to a quarter of a microsecond, and may lie just below the millisecond that it stands for.
  const wallMs = Math.floor(Math.round(wallNs / 1e3) / 1e3);
  const zone = timeZone === "UTC" ? UTC : zoneAt(timeZone, wallMs);
  const date = new Date(wallMs - Date.parse(`1970-01-01T00:00:00${zone.offset}`));
  let text = "";
  for (let at = 0; at < layout.length; ) {
    const [part, value] = partAt(layout, at, date, zone) ?? [layout[at] ?? "", layout[at]];
    text += value;
    at += part.length;
  }
  return text;
}

/** The parts of a layout that are read: what each matches, and which field of a time it is. */
const READ_PARTS: readonly (readonly [part: string, pattern: string, field: string])[] = [
  ["January|Jan", "[A-Z][a-z]+", "month"],
  ["Monday|Mon|MST", "[A-Za-z]+", "ignored"],
  ["2006", "\\d{4}", "year"],
  ["[Z-]07:?00", "Z|[+-]\\d\\d:?\\d\\d", "zone"],
  ["15", "\\d\\d?", "hour"],
  ["0?1", "\\d\\d?", "month"],
  ["[0_]?2", " ?\\d\\d?", "day"],
  ["0?4", "\\d\\d?", "minute"],
  ["0?5(?:\\.[09]+)?", "\\d\\d?(?:\\.\\d+)?", "second"],
];

/** Unix nanoseconds. Throws for a text that does not have the layout. */
export function parseGoTime(layout: string, text: string): number {
  const fields: string[] = [];
  const anyPart = new RegExp(`${READ_PARTS.map(([part]) => `(${part})`).join("|")}|\\W`, "g");
  const pattern = layout.replace(anyPart, (mark, ...groups: unknown[]) => {
    const [, source, field] = READ_PARTS.find((_, n) => groups[n] !== undefined) ?? [];
    if (field === undefined) return `\\${mark}`;
    fields.push(field);
    return `(${source})`;
  });
  const found = new RegExp(`^${pattern}$`).exec(text)?.slice(1);
  if (found === undefined) throw new Error(`cannot parse ${JSON.stringify(text)} as ${JSON.stringify(layout)}`);
  const at = (field: string, otherwise: string) => found[fields.indexOf(field)] ?? otherwise;
  const month =
    Number(at("month", "1")) - 1 ||
    Math.max(
      0,
      MONTHS.findIndex((it) => it.startsWith(at("month", ""))),
    );
  const [, sign = "", hours = "0", minutes = "0"] = /([+-])(\d\d):?(\d\d)/.exec(at("zone", "")) ?? [];
  const minute = Number(at("minute", "0")) - Number(`${sign}${Number(hours) * 60 + Number(minutes)}`);
  const wholeMs = Date.UTC(Number(at("year", "1970")), month, Number(at("day", "1")), Number(at("hour", "0")), minute);
  return wholeMs * 1e6 + Number(at("second", "0")) * 1e9;
}

function partAt(layout: string, at: number, date: Date, zone: Zone): readonly [string, string] | undefined {
  for (const [pattern, value] of PARTS) {
    pattern.lastIndex = at;
    const [part] = pattern.exec(layout) ?? [];
    if (part !== undefined) return [part, value(date, part, zone)];
  }
  return undefined;
}

function zoneAt(timeZone: string, wallMs: number): Zone {
  const nameIn = (locale: string, timeZoneName: "short" | "longOffset") =>
    new Intl.DateTimeFormat(locale, { timeZone, timeZoneName }).formatToParts(wallMs).at(-1)?.value ?? "";
  const offset = /[+-]\d\d:\d\d/.exec(nameIn("en-US", "longOffset"))?.[0] ?? UTC.offset;
  // Each locale has abbreviations only for the zones near it.
  const names = ["en-US", "en-GB", "en-AU", "en-IN"].map((locale) => nameIn(locale, "short"));
  return { name: names.find((it) => /^[A-Z]+$/.test(it)) ?? offset.replace(/:(00)?/, ""), offset };
}
