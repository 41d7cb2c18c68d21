import { expect, test } from "vitest";
import type { Operation } from "../history.ts";
import { ended, ok } from "../testing/operations.ts";
import { ISOLATIONS } from "./judgement.ts";
import { checkModel } from "./models.ts";

const write = (value: number) => ({ op: "write", value });
const FORMS = [
  { model: "set", write, read: { op: "read" }, result: (values: number[]) => values } as const,
  { model: "register", write, read: { op: "read" }, result: (values: number[]) => values.at(-1) ?? null } as const,
  {
    model: "list-append",
    write: (value: number) => ({ op: "transaction", steps: [["append", "x", value]] }),
    read: { op: "transaction", steps: [["read", "x"]] },
    result: (values: number[]) => [values],
  } as const,
];

// The write of 1 is acknowledged, and that of 2 unknown. The reads follow one another: `a=12` is a read of 1 and 2 from
// the instance a, and `A=12` a final one.
test.for([
  ["an unknown write that never took effect", "held", "A=1 B=1"],
  ["an unknown write that all instances have", "held", "a=1 A=12 B=12"],
  ["a lost write", "violated", "a=1 A= B="],
  ["a value that was read and vanished", "violated", "a=12 A=1 B=1"],
  ["a value that the second final read lacks", "violated", "A=12 B=1"],
  ["instances that keep disagreeing", "violated", "a=1 b=12 A=1 B=12"],
  ["a write that may have taken effect between two final reads", "unchecked", "A=1 B=12"],
  ["a late write that a repeated final read confirms", "held", "A=1 B=12 A=12"],
] as const)("%s is %s in every model, at every isolation level", ([, status, reads]) => {
  for (const { model, write, read, result } of FORMS) {
    const history: Operation[] = [ok(0, 1, write(1)), ended("unknown", 2, 3, write(2))];
    for (const [name = "", , ...digits] of reads.split(" ")) {
      const call = { ...read, instance: name.toLowerCase(), final: name === name.toUpperCase() };
      history.push(ok(2 * history.length, 2 * history.length + 1, call, result(digits.map(Number))));
    }
    for (const isolation of ISOLATIONS)
      expect(checkModel(model, history, { isolation }).status, `${model}, ${isolation}`).toBe(status);
  }
});
