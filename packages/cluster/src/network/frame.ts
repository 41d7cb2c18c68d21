// Byte offsets in a frame. A frame begins with a virtio header, which describes checksum and segmentation offload.

export const ETHERNET = 10;
export const PAYLOAD: number = ETHERNET + 14;
export const IP = {
  length: PAYLOAD + 2,
  id: PAYLOAD + 4,
  fragment: PAYLOAD + 6,
  protocol: PAYLOAD + 9,
  checksum: PAYLOAD + 10,
  source: PAYLOAD + 12,
  destination: PAYLOAD + 16,
  end: PAYLOAD + 20,
};
export const TCP = 6;
export const UDP_HEADER_BYTES = 8;

/** Where the TCP or UDP header begins. */
export function transportStart(frame: Buffer): number {
  return PAYLOAD + 4 * (frame.readUInt8(PAYLOAD) & 0xf);
}
