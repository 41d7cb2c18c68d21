// An artifact's expected checksum: `sha256:…`, bare hex digits, or `file:` with the URL of a checksum file.
import { createHash, type Hash } from "node:crypto";

export interface Checksum {
  readonly algorithm: string;
  /** Lower case, hexadecimal. */
  readonly value: string;
}

const BY_LENGTH: Readonly<Record<number, string>> = { 32: "md5", 40: "sha1", 64: "sha256", 128: "sha512" };

/** Throws if the algorithm is unsupported or the digits are invalid. */
export function parseChecksum(text: string): Checksum {
  const [algorithm, value] = text.includes(":") ? text.split(":", 2) : ["", text];
  const digits = (value ?? "").toLowerCase();
  const guessed = algorithm?.toLowerCase() || BY_LENGTH[digits.length];
  if (guessed === undefined || !Object.values(BY_LENGTH).includes(guessed)) {
    throw new Error(`unsupported checksum type ${JSON.stringify(algorithm || text)}`);
  }
  if (!/^[0-9a-f]+$/.test(digits) || BY_LENGTH[digits.length] !== guessed) {
    throw new Error(`invalid ${guessed} checksum ${JSON.stringify(value)}`);
  }
  return { algorithm: guessed, value: digits };
}

/**
 * Finds the checksum of `fileName` in a checksum file. The formats are that of `sha256sum`, BSD's `SHA256 (file) = …`,
 * and a single bare checksum.
 */
export function checksumInList(list: string, fileName: string): Checksum {
  for (const line of list.split("\n")) {
    const [, algorithm, named, value] = /^(\w+) \((.+)\) = ([0-9a-fA-F]+)\s*$/.exec(line) ?? [];
    if (value !== undefined && baseName(named) === fileName) return parseChecksum(`${algorithm}:${value}`);
    const [digits = "", name] = line.trim().split(/\s+/);
    if (/^[0-9a-fA-F]{32,}$/.test(digits) && (name === undefined || baseName(name) === fileName)) {
      return parseChecksum(digits);
    }
  }
  throw new Error(`the checksum file has no entry for ${JSON.stringify(fileName)}`);
}

function baseName(path = ""): string {
  return path.replace(/^[*?]/, "").split("/").at(-1) ?? "";
}

export class ChecksumVerifier {
  readonly #hash: Hash | undefined;
  readonly #wanted: Checksum | undefined;

  constructor(wanted: Checksum | undefined) {
    this.#wanted = wanted;
    this.#hash = wanted && createHash(wanted.algorithm);
  }

  add(data: Uint8Array): void {
    this.#hash?.update(data);
  }

  /** Throws if the data added so far does not match the expected checksum. */
  check(): void {
    const actual = this.#hash?.digest("hex");
    if (actual === this.#wanted?.value) return;
    throw new Error(`checksums did not match: expected ${this.#wanted?.value}, got ${actual}`);
  }
}
