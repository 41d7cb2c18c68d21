import { expect, test } from "vitest";
import { checksumInList, parseChecksum } from "./checksum.ts";
import { readSource } from "./source.ts";

const http = { kind: "http", archive: undefined, checksum: "", folder: "" };
const git = { kind: "git", ref: "", depth: 0, sshKey: "", folder: "" };
const tarGz = { packed: "tar", compressed: "gz" };

test.each<[string, Record<string, string>, object]>([
  ["https://h/a/b.bin?token=x", {}, { ...http, url: "https://h/a/b.bin?token=x", fileName: "b.bin" }],
  ["https://h/a-1.2.tar.gz", {}, { ...http, url: "https://h/a-1.2.tar.gz", fileName: "a-1.2.tar.gz", archive: tarGz }],
  ["https://h/a.tgz//sub/x?archive=false", {}, { ...http, url: "https://h/a.tgz", fileName: "a.tgz", folder: "sub/x" }],
  [
    "https://h/get?id=7",
    { archive: "tar.gz", filename: "x", checksum: "md5:1" },
    { ...http, url: "https://h/get?id=7", fileName: "x", archive: tarGz, checksum: "md5:1" },
  ],
  [
    "git::https://h/r.git//sub?ref=v1&depth=3",
    {},
    { ...git, url: "https://h/r.git", ref: "v1", depth: 3, folder: "sub" },
  ],
  ["github.com/org/repo", { ref: "main" }, { ...git, url: "https://github.com/org/repo.git", ref: "main" }],
  ["github.com/org/repo//a/b", {}, { ...git, url: "https://github.com/org/repo.git", folder: "a/b" }],
  ["git@h:org/repo.git", { sshkey: "a2V5" }, { ...git, url: "ssh://git@h/org/repo.git", sshKey: "a2V5" }],
  ["git::ssh://git@h/org/repo", {}, { ...git, url: "ssh://git@h/org/repo" }],
])("the source %s with the options %j is parsed", (source, options, expected) => {
  expect(readSource(source, options)).toEqual(expected);
});

test.each([
  ["s3::https://s3.amazonaws.com/b/k", 'download not supported for scheme "s3"'],
  ["/etc/passwd", 'invalid source URL "/etc/passwd"'],
  ["file:///etc/passwd", 'download not supported for scheme "file"'],
  ["git::file:///etc", "git over file: is not supported"],
  ["git::https://h/r?ref=--upload-pack=x", "invalid ref"],
  ["https://h/a.tar.gz//a%2F..%2F..%2Fx", "escapes the artifact"],
  ["https://h/a?filename=../x", "invalid filename"],
  ["https://h/a?archive=rar", 'unknown archive format "rar"'],
])("the source %s is rejected", (source, expected) => {
  expect(() => readSource(source, {})).toThrow(expected);
});

const MD5 = "d41d8cd98f00b204e9800998ecf8427e";

test("a checksum is parsed with or without its type, and from GNU and BSD checksum files", () => {
  const wanted = { algorithm: "md5", value: MD5 };
  expect(parseChecksum(`MD5:${MD5.toUpperCase()}`)).toEqual(wanted);
  expect(parseChecksum(MD5)).toEqual(wanted);
  expect(checksumInList(`${"0".repeat(32)}  b.bin\n${MD5} *./dir/a.bin\n`, "a.bin")).toEqual(wanted);
  expect(checksumInList(`MD5 (a.bin) = ${MD5}`, "a.bin")).toEqual(wanted);
  expect(() => checksumInList(`${MD5}  b.bin`, "a.bin")).toThrow('the checksum file has no entry for "a.bin"');
});

test.each([["crc:1234"], ["1234"], ["sha256:1234"], ["md5:zz"]])("the checksum %s is rejected", (text) => {
  expect(() => parseChecksum(text)).toThrow(/checksum/);
});
