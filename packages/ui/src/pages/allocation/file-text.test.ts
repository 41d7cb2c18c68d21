import { expect, test } from "vitest";
import { fileText } from "./file-text.ts";

test("text is shown, also with colours, in Latin-1, or from within a character", () => {
  expect(fileText(Buffer.from("\x1b[1m日本語\x1b[0m\r\n\t"))).toBe("\x1b[1m日本語\x1b[0m\r\n\t");
  expect(fileText(Buffer.from("Viele Grüße aus Bonn", "latin1"))).toBe("Viele Gr\ufffd\ufffde aus Bonn");
  expect(fileText(Buffer.from("日本語 and more text").subarray(1))).toBe("本語 and more text");
  expect(fileText(Buffer.from(""))).toBe("");
});

test("binary data is not, with or without a zero byte", () => {
  expect(fileText(Buffer.from("mostly text, but one \0"))).toBeUndefined();
  expect(fileText(Buffer.from([0xff, 0xd8, 0xff, 0xe0, 0x10, 0x4a]))).toBeUndefined();
});
