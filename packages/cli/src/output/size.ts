const UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"] as const;

/**
 * `17 B`, `1.5 KiB`, `12 MiB`. As in Nomad, there is a decimal only below 10; `pretty-bytes` 7.2 prints `1 KiB` and
 * `12.3 MiB`.
 */
export function formatSize(bytes: number): string {
  const power = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const size = bytes / 1024 ** power;
  return `${power > 0 && size < 10 ? size.toFixed(1) : Math.round(size)} ${UNITS[power]}`;
}
