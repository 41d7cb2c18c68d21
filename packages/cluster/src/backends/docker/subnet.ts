// IPv4 arithmetic. Processes have fixed addresses in the lower half of the subnet; the engine assigns the upper half.
import ipaddr from "ipaddr.js";

const { IPv4 } = ipaddr;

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
  return (
    IPv4.isValidFourPartDecimal(host) && IPv4.isValidCIDR(subnet) && IPv4.parse(host).match(IPv4.parseCIDR(subnet))
  );
}

/** Excludes the gateway's address, which belongs to the Docker host. */
export function isContainerAddress(subnet: string, host: string): boolean {
  return isInSubnet(subnet, host) && toNumber(IPv4.parse(host)) >= parse(subnet).first + RESERVED;
}

/** Yields the addresses in `range` that are usable host addresses of `subnet`, in ascending or descending order. */
export function* addressesIn(subnet: string, range: string, from: "lowest" | "highest"): Generator<string> {
  const [whole, part] = [parse(subnet), parse(range)];
  const lowest = Math.max(part.first, whole.first + 1);
  const highest = Math.min(part.first + part.size - 1, whole.first + whole.size - 2);
  for (let n = 0; n <= highest - lowest; n++) yield format(from === "lowest" ? lowest + n : highest - n);
}

function parse(subnet: string): { first: number; size: number; bits: number } {
  if (!IPv4.isValidCIDR(subnet)) throw new Error(`"${subnet}" is not an IPv4 subnet, such as 10.1.0.0/24`);
  const [, bits] = IPv4.parseCIDR(subnet);
  return { first: toNumber(IPv4.networkAddressFromCIDR(subnet)), size: 2 ** (32 - bits), bits };
}

function toNumber({ octets }: ipaddr.IPv4): number {
  return Buffer.from(octets).readUInt32BE();
}

function format(address: number): string {
  return IPv4.parse(String(address)).toString();
}
