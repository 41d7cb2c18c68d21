import fc from "fast-check";

const SURROGATES_FROM = 0xd800;
const SURROGATES = 0x800;

/**
 * The `unit` of strings with any code points. It draws what fast-check's "binary" draws, without the table of all
 * 1.1 million that "binary" builds in each process.
 */
export const anyCodePoint: fc.Arbitrary<string> = fc.nat(0x10ffff - SURROGATES).map(
  (index) => String.fromCodePoint(index < SURROGATES_FROM ? index : index + SURROGATES),
  (text) => {
    if (typeof text !== "string" || !/^\P{Surrogate}$/u.test(text)) throw new Error("not one code point");
    const code = text.codePointAt(0) as number;
    return code < SURROGATES_FROM ? code : code - SURROGATES;
  },
);
