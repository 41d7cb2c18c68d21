/**
 * Resizes a terminal one size at a time, because concurrent calls of `setSize` can end in any order. A size that is
 * outdated when its turn comes is skipped. A failure is harmless, as when the command has exited.
 */
export function resizeInTurn(
  setSize: (rows: number, columns: number) => Promise<unknown>,
): (rows: number, columns: number) => void {
  let last: Promise<unknown> = Promise.resolve();
  let count = 0;
  return (rows, columns) => {
    const turn = ++count;
    last = last.then(() => turn === count && setSize(rows, columns)).catch(() => undefined);
  };
}
