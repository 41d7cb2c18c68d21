// Segmentation offload in software: the kernel passes up to 64 KiB as one frame, for a network card to split. Pure.
import { ETHERNET, IP, PAYLOAD, TCP, transportStart, UDP_HEADER_BYTES } from "./frame.ts";

/** Offsets in the virtio header. */
const VIRTIO = { flags: 0, segmentation: 1, segmentBytes: 4, checksumStart: 6, checksumOffset: 8 };
const NEEDS_CHECKSUM = 1;
/** Offsets in a TCP or UDP header. */
const TCP_HEADER = { sequence: 4, length: 12, flags: 13, checksum: 16 };
const UDP_HEADER = { length: 4, checksum: 6 };
const [FIN, PSH, CWR] = [0x01, 0x08, 0x80];

/** Splits the frame into the packets that would be sent on a wire, each in a new frame. */
export function segmentsOf(frame: Buffer): Buffer[] {
  const size = frame.readUInt16LE(VIRTIO.segmentBytes);
  if (frame.readUInt8(VIRTIO.segmentation) === 0 || size === 0) return [Buffer.from(frame)];
  const start = transportStart(frame);
  const protocol = frame.readUInt8(IP.protocol);
  const data = start + (protocol === TCP ? 4 * (frame.readUInt8(start + TCP_HEADER.length) >> 4) : UDP_HEADER_BYTES);
  const checksumOffset = protocol === TCP ? TCP_HEADER.checksum : UDP_HEADER.checksum;
  const count = Math.ceil((frame.length - data) / size);
  return Array.from({ length: count }, (_, n) => {
    const segment = Buffer.concat([frame.subarray(0, data), frame.subarray(data + n * size, data + (n + 1) * size)]);
    const length = segment.length - start;

    segment.fill(0, 0, ETHERNET).writeUInt8(NEEDS_CHECKSUM, VIRTIO.flags);
    segment.writeUInt16LE(start - ETHERNET, VIRTIO.checksumStart);
    segment.writeUInt16LE(checksumOffset, VIRTIO.checksumOffset);

    segment.writeUInt16BE(segment.length - PAYLOAD, IP.length);
    segment.writeUInt16BE((frame.readUInt16BE(IP.id) + n) & 0xffff, IP.id);
    segment.writeUInt16BE(0, IP.checksum);
    segment.writeUInt16BE(0xffff - onesComplementSum(segment.subarray(PAYLOAD, start), 0), IP.checksum);

    if (protocol === TCP) {
      const [sequence, flags] = [start + TCP_HEADER.sequence, start + TCP_HEADER.flags];
      segment.writeUInt32BE((frame.readUInt32BE(sequence) + n * size) >>> 0, sequence);
      segment.writeUInt8(frame.readUInt8(flags) & ~(n > 0 ? CWR : 0) & ~(n < count - 1 ? FIN | PSH : 0), flags);
    } else segment.writeUInt16BE(length, start + UDP_HEADER.length);
    // Store only the pseudo-header's sum. The kernel completes the checksum.
    const pseudoHeader = onesComplementSum(segment.subarray(IP.source, IP.end), protocol + length);
    segment.writeUInt16BE(pseudoHeader, start + checksumOffset);
    return segment;
  });
}

function onesComplementSum(bytes: Buffer, initial: number): number {
  let sum = initial;
  for (let at = 0; at < bytes.length; at += 2) sum += bytes.readUInt16BE(at);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >> 16);
  return sum;
}
