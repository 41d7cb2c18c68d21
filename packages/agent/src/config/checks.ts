import { isAbsolute } from "node:path";
import { parseByteSize } from "@steppe/model";
import { didYouMean } from "@steppe/model/did-you-mean";
import { renderAddressTemplate } from "@steppe/node-agent";
import type { Endpoint } from "@steppe/server";
import { describeBadAddress, parseEndpoint } from "./addresses.ts";
import { type Settings, settingError } from "./settings.ts";

/** Validates single options. Each check returns the value, or throws an error that says where the value was set. */
export class Checks {
  readonly #settings: Settings;

  constructor(settings: Settings) {
    this.#settings = settings;
  }

  refuse(path: string, message: string): never {
    throw settingError(this.#settings, path, message);
  }

  /** Both bounds are inclusive. */
  between(path: string, value: number, least: number, most: number): number {
    if (value >= least && value <= most) return value;
    const wanted = most === Number.MAX_SAFE_INTEGER ? `at least ${least}` : `between ${least} and ${most}`;
    return this.refuse(path, `must be ${wanted}, not ${value}`);
  }

  atLeast(path: string, value: number, least: number): number {
    return this.between(path, value, least, Number.MAX_SAFE_INTEGER);
  }

  durationMs(path: string, valueMs: number, leastMs: number): number {
    return valueMs >= leastMs ? valueMs : this.refuse(path, `must be at least ${leastMs} ms, not ${valueMs} ms`);
  }

  bytes(path: string, value: string): number {
    return parseByteSize(value) ?? this.refuse(path, `must be a size such as "500kB", not "${value}"`);
  }

  oneOf<T extends string>(path: string, value: string, allowed: readonly T[]): T {
    return (
      allowed.find((each) => each === value) ??
      this.refuse(path, `must be one of ${allowed.join(", ")}, not "${value}"${didYouMean(value, allowed)}`)
    );
  }

  /** Checks a name that ends up in headers, file names and NATS subjects. */
  name(path: string, value: string): string {
    if (value !== "" && value.length <= 128 && !/[\s*/\\\p{Cc}]/u.test(value)) return value;
    return this.refuse(
      path,
      `must be 1 to 128 characters without white space, "*", "/" or "\\", not ${JSON.stringify(value)}`,
    );
  }

  /** Checks a name that is only displayed and compared, and so may contain spaces. */
  label(path: string, value: string): string {
    if (value.trim() === value && /^(?:[^\s*/\\\p{Cc}]| ){1,128}$/u.test(value)) return value;
    return this.refuse(
      path,
      `must be 1 to 128 characters without "*", "/", "\\" or white space other than inner spaces, not ${JSON.stringify(value)}`,
    );
  }

  absolute(path: string, value: string): string {
    return isAbsolute(value) ? value : this.refuse(path, `must be an absolute path, not "${value}"`);
  }

  endpoint(path: string, value: string, defaultPort: number): Endpoint {
    const text = this.rendered(path, value);
    return parseEndpoint(text, defaultPort) ?? this.refuse(path, describeBadAddress(text));
  }

  /** Renders an address template such as `{{ GetPrivateIP }}`. Returns any other text unchanged. */
  rendered(path: string, value: string): string {
    if (!value.includes("{{")) return value;
    let text: string;
    try {
      text = renderAddressTemplate(value).trim();
    } catch (error) {
      return this.refuse(path, `is an address template that cannot be rendered: ${(error as Error).message}`);
    }
    return text === "" ? this.refuse(path, `matches no address on this machine: ${value}`) : text;
  }

  /** A host to listen on: an address without a port. */
  host(path: string, value: string): string {
    const { host, port } = this.endpoint(path, value, -1);
    return port === -1
      ? host
      : this.refuse(path, `must not include a port, but is "${value}"; set ports in the ports block`);
  }
}
