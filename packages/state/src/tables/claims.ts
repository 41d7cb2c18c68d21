import type { AllocatedDeviceResource, Claims } from "@steppe/proto";

/** Shared empty arrays: most claims have only ports or only devices. */
const NO_NUMBERS: number[] = [];
const NO_TEXTS: string[] = [];
const NO_DEVICES: AllocatedDeviceResource[] = [];

/** The compact form of by far the most common claims: one port and nothing else. */
class OnePort {
  readonly port: number;
  readonly hostIp: string;

  constructor(port: number, hostIp: string) {
    this.port = port;
    this.hostIp = hostIp;
  }
}

/** Claims as an allocation stores them. A single port takes 40 bytes instead of 168. */
export type PackedClaims = OnePort | Claims;

/** Minimizes memory: empty arrays are shared, and `slice` drops the spare capacity of the others. */
export function packClaims({ Ports, HostIPs, Devices, Cores }: Claims): PackedClaims {
  if (Ports.length === 1 && HostIPs.length === 1 && Devices.length === 0 && Cores.length === 0) {
    return new OnePort(Ports[0] as number, HostIPs[0] as string);
  }
  return {
    Ports: Ports.length === 0 ? NO_NUMBERS : Ports.slice(),
    HostIPs: HostIPs.length === 0 ? NO_TEXTS : HostIPs.slice(),
    Devices: Devices.length === 0 ? NO_DEVICES : Devices,
    Cores: Cores.length === 0 ? NO_NUMBERS : Cores.slice(),
  };
}

export function unpackClaims(packed: PackedClaims): Claims {
  if (!(packed instanceof OnePort)) return packed;
  return { Ports: [packed.port], HostIPs: [packed.hostIp], Devices: NO_DEVICES, Cores: NO_NUMBERS };
}
