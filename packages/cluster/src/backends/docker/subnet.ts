// IPv4 arithmetic. Processes have fixed addresses in the lower half of the subnet; the engine assigns the upper half.
import { isIPv4 } from "node:net";

/** The subnet's own address and the gateway's. */
const RESERVED = 2;

export function fixedAddress(subnet: string, index: number): string {
  const { first, size } = parse(subnet);
  if (RESERVED + index >= size / 2) {
    throw new Error(
      `the Docker subnet ${subnet} is too small for this cluster: enlarge default-address-pools in the engine's configuration`,
    );
  }
  return format(first + RESERVED + index);
}

export function gatewayOf(subnet: string): string {
  return format(parse(subnet).first + 1);
}

export function upperHalf(subnet: string): string {
  const { first, size, bits } = parse(subnet);
  return `${format(first + size / 2)}/${bits + 1}`;
}

/** Not the gateway, which is the engine's host. */
export function isContainerAddress(subnet: string, host: string): boolean {
  const { first, size } = parse(subnet);
  return isIPv4(host) && toNumber(host) >= first + RESERVED && toNumber(host) < first + size;
}

function parse(subnet: string): { first: number; size: number; bits: number } {
  const [address = "", bits] = subnet.split("/");
  return { first: toNumber(address), size: 2 ** (32 - Number(bits)), bits: Number(bits) };
}

function toNumber(address: string): number {
  return address.split(".").reduce((sum, byte) => sum * 256 + Number(byte), 0);
}

function format(address: number): string {
  return [24, 16, 8, 0].map((shift) => (address >>> shift) & 255).join(".");
}
