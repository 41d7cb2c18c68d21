import { readFileSync } from "node:fs";
import { resolve } from "node:path";

/** The cells, without backticks, of the rows of the one table under a heading of a page in docs/. */
export function tableRows(page: string, heading: string): string[][] {
  const text = readFileSync(resolve(import.meta.dirname, "../../docs", page), "utf8");
  const section = text.split(/^#+ /m).find((it) => it.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`docs/${page} has no heading "${heading}"`);
  const [_header, _rule, ...rows] = section.split("\n").filter((line) => line.startsWith("|"));
  const cellsOf = (row: string) => row.replaceAll("`", "").split("|").slice(1, -1);
  return rows.map((row) => cellsOf(row).map((cell) => cell.trim()));
}

/** Without the padding that the formatter gives the columns of tables. */
export function unpadded(page: string): string {
  return page.replaceAll(/ +/g, " ").replaceAll(/-{3,}/g, "---");
}
