import { own } from "@steppe/proto";

const UNITS: Readonly<Record<string, number>> = {
  "": 1,
  b: 1,
  k: 1e3,
  kb: 1e3,
  m: 1e6,
  mb: 1e6,
  g: 1e9,
  gb: 1e9,
  ki: 2 ** 10,
  kib: 2 ** 10,
  mi: 2 ** 20,
  mib: 2 ** 20,
  gi: 2 ** 30,
  gib: 2 ** 30,
};

/** Bytes of a size such as `1M`, `700 kB` or `1MiB`; undefined for what is none. */
export function parseByteSize(text: string): number | undefined {
  const [, digits, unit = ""] = /^\s*(\d+(?:\.\d+)?)\s*([a-zA-Z]*)\s*$/.exec(text) ?? [];
  const factor = own(UNITS, unit.toLowerCase());
  return digits === undefined || factor === undefined ? undefined : Math.floor(Number(digits) * factor);
}

/**
 * As people read it, in powers of 1,000: `33 B`, `1.0 MB`, `700 kB`. `pretty-bytes` 7.2 prints `1.05 MB`, unlike Nomad.
 */
export function formatByteSize(bytes: number): string {
  if (bytes < 10) return `${bytes} B`;
  const power = Math.min(Math.floor(Math.log10(bytes) / 3), 3);
  const value = Math.floor((bytes / 1000 ** power) * 10 + 0.5) / 10;
  return `${value < 10 ? value.toFixed(1) : value.toFixed(0)} ${["B", "kB", "MB", "GB"][power]}`;
}
