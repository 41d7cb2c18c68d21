// IPv4 arithmetic. Processes have fixed addresses in the lower half of the subnet; the engine assigns the upper half.
import { isIPv4 } from "node:net";

/** The first two addresses of a subnet are the network address and the gateway. */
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

export function isInSubnet(subnet: string, host: string): boolean {
  const { first, size } = parse(subnet);
  return isIPv4(host) && toNumber(host) >= first && toNumber(host) < first + size;
}

/** Excludes the gateway's address, which belongs to the Docker host. */
export function isContainerAddress(subnet: string, host: string): boolean {
  return isInSubnet(subnet, host) && toNumber(host) >= parse(subnet).first + RESERVED;
}

/** Yields the addresses in `range` that are usable host addresses of `subnet`, in ascending or descending order. */
export function* addressesIn(subnet: string, range: string, from: "lowest" | "highest"): Generator<string> {
  const [whole, part] = [parse(subnet), parse(range)];
  const lowest = Math.max(part.first, whole.first + 1);
  const highest = Math.min(part.first + part.size - 1, whole.first + whole.size - 2);
  for (let n = 0; n <= highest - lowest; n++) yield format(from === "lowest" ? lowest + n : highest - n);
}

function parse(subnet: string): { first: number; size: number; bits: number } {
  const [address = "", bits] = subnet.split("/");
  const size = 2 ** (32 - Number(bits));
  return { first: toNumber(address) - (toNumber(address) % size), size, bits: Number(bits) };
}

function toNumber(address: string): number {
  return address.split(".").reduce((sum, byte) => sum * 256 + Number(byte), 0);
}

function format(address: number): string {
  return [24, 16, 8, 0].map((shift) => (address >>> shift) & 255).join(".");
}
