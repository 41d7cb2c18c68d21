// Issues the containers' certificates, with the same names that `deploy/certificates.sh` uses for `compose.yaml`.
import { chownSync, existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createAuthority, openAuthority } from "@steppe/runtime/certificates";
import { CONFIGS, type Commands } from "./protocol.ts";

const DAYS = 365;
/** The UID and GID with which the image's processes run. */
const USER = 1000;

export const certify: Commands["certify"] = async (containers) => {
  if (containers.every(({ name }) => existsSync(join(CONFIGS, name, "cert.pem")))) return;
  const ca = await createAuthority("steppe agent authority", DAYS);
  const authority = await openAuthority(ca.cert, ca.key);
  for (const { name, region, role } of containers) {
    const commonName = `${role}.${region.toLowerCase()}.steppe`;
    const dnsNames = [commonName, "localhost", `${region}-${role}`, name];
    const { cert, key } = await authority.sign({ commonName, dnsNames, ipAddresses: ["127.0.0.1"], days: DAYS });
    for (const [file, text] of Object.entries({ "ca.pem": ca.cert, "key.pem": key, "cert.pem": cert })) {
      const path = join(CONFIGS, name, file);
      writeFileSync(path, text, { mode: file === "key.pem" ? 0o600 : 0o644 });
      chownSync(path, USER, USER);
    }
  }
};
