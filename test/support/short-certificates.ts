// TLS files whose lifetime a test chooses.
import { writeFileSync } from "node:fs";
import type { Authority } from "@steppe/runtime/certificates";

/**
 * Writes the files at `prefix`, and returns the options that name them. A certificate is valid from a minute ago, so it
 * is near its end with 6 `seconds` or fewer.
 */
export async function writeCertificate(by: Authority, name: string, seconds: number, prefix: string): Promise<string> {
  const request = { commonName: name, dnsNames: [name], ipAddresses: [], days: seconds / 86_400 };
  const files = { ca: by.cert, ...(await by.sign(request)) };
  const options = Object.entries(files).map(([part, pem]) => {
    writeFileSync(`${prefix}.${part}.pem`, pem);
    return `${part}_file = ${JSON.stringify(`${prefix}.${part}.pem`)}\n`;
  });
  return options.join("");
}
