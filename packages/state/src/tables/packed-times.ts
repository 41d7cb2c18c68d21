/**
 * Packs timestamps into a byte string, each as a delta from the previous one. An allocation's timestamps are seconds
 * apart, so four of them take 40 bytes of memory, against 80 as an array.
 *
 * A delta is zigzag-encoded, incremented by 1 and written as a varint: seven bits per byte, lowest first, with the high
 * bit set if more follow. If a delta would be inexact, a 0 byte is written, then the timestamp as an 8-byte double.
 */
export function packTimes(times: readonly number[]): string {
  const bytes: number[] = [];
  let before = 0;
  for (const time of times) {
    const delta = time - before;
    if (Math.abs(delta) <= DELTA_MAX && Number.isInteger(delta) && before + delta === time) {
      pushDelta(bytes, delta);
    } else {
      bits.setFloat64(0, time);
      bytes.push(0);
      for (let i = 0; i < 8; i++) bytes.push(bits.getUint8(i));
    }
    before = time;
  }
  return String.fromCharCode(...bytes);
}

export function unpackTimes(packed: string): number[] {
  const times: number[] = [];
  let before = 0;
  for (let at = 0; at < packed.length; ) {
    if (packed.charCodeAt(at) === 0) {
      for (let i = 0; i < 8; i++) bits.setUint8(i, packed.charCodeAt(at + 1 + i));
      before = bits.getFloat64(0);
      at += 9;
    } else {
      let zigzag = -1;
      for (let unit = 1; ; unit *= 128) {
        const byte = packed.charCodeAt(at++);
        zigzag += (byte & 127) * unit;
        if (byte < 128) break;
      }
      before += zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2;
    }
    times.push(before);
  }
  return times;
}

function pushDelta(bytes: number[], delta: number): void {
  let left = (delta >= 0 ? 2 * delta : -2 * delta - 1) + 1;
  while (left > 127) {
    bytes.push((left % 128) + 128);
    left = Math.floor(left / 128);
  }
  bytes.push(left);
}

/** The limit on a delta, so that its encoding (twice the delta, plus 1) is still exact in a double. */
const DELTA_MAX = 2 ** 51;

const bits = new DataView(new ArrayBuffer(8));
