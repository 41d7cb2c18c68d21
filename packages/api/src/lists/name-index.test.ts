import fc from "fast-check";
import { expect, test } from "vitest";
import { nameIndex } from "./name-index.ts";

interface Row {
  readonly id: number;
  readonly names: readonly string[];
}

// The lower case of the last letter is longer than the letter.
const text = fc.string({ unit: fc.constantFrom("a", "B", "b", "İ"), maxLength: 4 });
const step = fc.record({ id: fc.nat({ max: 8 }), names: fc.uniqueArray(text, { maxLength: 3 }), asked: text });

test("a search finds what a look at every name finds, after any changes of rows", () => {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: "max" }), (steps) => {
      const rows: Row[] = Array.from({ length: 9 }, (_, id) => ({ id, names: [] }));
      const index = nameIndex<Row>({ namesOf: ({ names }) => names, compare: (a, b) => a.id - b.id })(rows);
      for (const { id, names, asked } of steps) {
        index.delete(rows[id] as Row);
        rows[id] = { id, names };
        index.add(rows[id]);
        const [lower, found] = [asked.toLowerCase(), [] as string[]];
        index.forEachWith(lower, (name, at) => found.push(`${name} ${at} ${[...index.rowsNamed(name)].map(idOf)}`));
        const expected = [...new Set(rows.flatMap((row) => row.names))].flatMap((name) => {
          const at = name.toLowerCase().indexOf(lower);
          return at < 0 ? [] : `${name} ${at} ${rows.filter((row) => row.names.includes(name)).map(idOf)}`;
        });
        expect(found.sort()).toEqual(expected.sort());
      }
    }),
  );
});

const idOf = ({ id }: Row) => id;
