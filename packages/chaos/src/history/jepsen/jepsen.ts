// Jepsen's histories, as Knossos and Elle read them. A history is read as it was meant, or refused with its line.
import { dataTypeOf, type ModelName } from "@steppe/checkers";
import { utf8Decoder } from "@steppe/model";
import type { WorkloadHistory } from "../../expectations/workloads.ts";
import { MemoryGuard } from "../../memory.ts";
import { InvalidLine } from "../json-lines.ts";
import type { FieldOptions } from "../stray-fields.ts";
import { TRANSLATIONS } from "./calls.ts";
import { EdnReader } from "./edn.ts";
import { type Entry, entriesOf } from "./entries.ts";
import { unknownOperation, workloadsOf } from "./operations.ts";
import { exchangesOf } from "./order.ts";
import { findOtherModel } from "./other-models.ts";
import { Values } from "./values.ts";

/** Recognizes an entry of Jepsen's. The capture group matches only if the entry is in JSON. */
const ENTRY = /^[\s[(]*\{\s*:|:type[\s,]+:(?:invoke|ok|fail|info)\b|(":?type"\s*:\s*":?(?:invoke|ok|fail|info)")/;

/** `head` is the start of a file. */
export function isJepsenHistory(head: string): boolean {
  return !/"call"\s*:/.test(head) && ENTRY.test(head);
}

/** Rejects with a line that is invalid. */
export async function readJepsenHistory(
  file: string,
  chunks: AsyncIterable<Buffer>,
  model: ModelName | undefined,
  { ignoredFields = [], onNote = () => {} }: FieldOptions = {},
): Promise<WorkloadHistory[]> {
  try {
    const { entries, isJson } = await readEntries(file, chunks, ignoredFields);
    refuseOtherModel(entries, model);
    const values = new Values(isJson);
    const translate = model && TRANSLATIONS[dataTypeOf(model)]?.(values, entries);
    if (model === undefined || translate === undefined)
      throw new Error(
        `${file} is a history of Jepsen: pass -model with one of ${Object.keys(TRANSLATIONS).join(", ")}`,
      );
    for (const { problem, line } of entries) if (problem !== undefined) throw new InvalidLine(problem, line);
    return workloadsOf(exchangesOf(entries, onNote), { model, translate, values });
  } catch (error) {
    throw error instanceof InvalidLine ? new Error(`line ${error.line} of ${file} ${error.message}`) : error;
  }
}

async function readEntries(
  file: string,
  chunks: AsyncIterable<Buffer>,
  ignoredFields: readonly string[],
): Promise<{ entries: Entry[]; isJson: boolean }> {
  const entries: Entry[] = [];
  const memory = new MemoryGuard();
  const decode = utf8Decoder(file);
  let reader: EdnReader | undefined;
  let [text, isJson] = ["", false];
  try {
    for await (const chunk of chunks) {
      text += decode(chunk, true);
      if (reader === undefined) {
        // The first entry shows whether the file is EDN or JSON.
        const match = ENTRY.exec(text);
        if (match === null) continue;
        isJson = match[1] !== undefined;
        reader = new EdnReader(isJson, (map) => {
          for (const entry of entriesOf(map, ignoredFields)) entries.push(entry);
        });
      }
      reader.read(text);
      text = "";
      if (memory.isFull(chunk.length))
        throw new InvalidLine("does not fit in memory: allow more with NODE_OPTIONS=--max-old-space-size=MB");
    }
    // Throws if the file ends within a character.
    decode();
    reader?.end();
    return { entries, isJson };
  } catch (error) {
    throw error instanceof InvalidLine ? new InvalidLine(error.message, error.line ?? reader?.line) : error;
  }
}

function refuseOtherModel(entries: readonly Entry[], model: ModelName | undefined): void {
  const other = findOtherModel(entries);
  if (other === undefined) return;
  const subject = model === undefined ? "has an operation that" : `${unknownOperation(other.entry, model)}: it`;
  throw new InvalidLine(
    `${subject} looks like Jepsen's ${other.name} model, which Steppe cannot check`,
    other.entry.line,
  );
}
