// A certificate authority of one's own, and certificates signed by it: what a cluster needs for
// mutual TLS. ECDSA on P-256, as `nomad tls` makes them; PEM in and out.
import "reflect-metadata";
import { createPublicKey, type KeyObject } from "node:crypto";
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  type Extension,
  type JsonGeneralName,
  KeyUsageFlags,
  KeyUsagesExtension,
  PemConverter,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from "@peculiar/x509";

const KEY = { name: "ECDSA", namedCurve: "P-256" } as const;
const SIGNATURE = { name: "ECDSA", hash: "SHA-256" } as const;
const DAY_MS = 86_400_000;
/** Machines' clocks differ a little; a certificate made just now must hold on all of them. */
const BACKDATED_MS = 60_000;
const SERIAL_BYTES = 16;

export interface SignedCertificate {
  readonly cert: string;
  readonly key: string;
}

export interface SignRequest {
  readonly commonName: string;
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
  readonly days: number;
  /** How long before now it becomes valid. Default: a minute. */
  readonly backdatedMs?: number;
}

export interface Authority {
  /** PEM: its certificate, by which what it signed is checked. */
  readonly cert: string;
  /** PEM (PKCS #8). Whoever has it can be anybody. */
  readonly key: string;
  /** A new key and its certificate, good for both ends of a connection. */
  sign(request: SignRequest): Promise<SignedCertificate>;
  /** The same certificate, in PEM, for a key that stays with its owner. */
  certify(publicKey: KeyObject, request: SignRequest): Promise<string>;
}

export async function createAuthority(commonName: string, days: number, backdatedMs?: number): Promise<Authority> {
  const keys = await newKeys();
  return authority(await selfSigned(commonName, keys, validity(days, backdatedMs)), keys.privateKey);
}

/** A new private key, in PEM. */
export async function createKey(): Promise<string> {
  return await pemOf((await newKeys()).privateKey);
}

/** A certificate, in PEM, with which a TLS client proves that it has this key, and nothing else. */
export async function selfSign(keyPem: string): Promise<string> {
  const publicKey = await importPublicKey(createPublicKey(keyPem));
  const cert = await selfSigned("self-signed", { publicKey, privateKey: await importKey(keyPem) }, validity(1));
  return cert.toString("pem");
}

async function selfSigned(commonName: string, keys: CryptoKeyPair, valid: Validity): Promise<X509Certificate> {
  return await X509CertificateGenerator.createSelfSigned(
    {
      name: [{ CN: [commonName] }],
      keys,
      ...valid,
      serialNumber: serialNumber(),
      signingAlgorithm: SIGNATURE,
      extensions: [
        new BasicConstraintsExtension(true, undefined, true),
        new KeyUsagesExtension(
          KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign | KeyUsageFlags.digitalSignature,
          true,
        ),
        await SubjectKeyIdentifierExtension.create(keys.publicKey, false, crypto),
      ],
    },
    crypto,
  );
}

function importKey(pem: string): Promise<CryptoKey> {
  return crypto.subtle.importKey("pkcs8", PemConverter.decodeFirst(pem), KEY, true, ["sign"]);
}

/** Node 20 lacks `KeyObject.toCryptoKey`. */
function importPublicKey(key: KeyObject): Promise<CryptoKey> {
  return crypto.subtle.importKey("spki", key.export({ type: "spki", format: "der" }), KEY, true, ["verify"]);
}

/** From PEM, as `createAuthority` gave it. Rejects when the two do not belong together. */
export async function openAuthority(certPem: string, keyPem: string): Promise<Authority> {
  const cert = new X509Certificate(certPem);
  const made = await authority(cert, await importKey(keyPem));
  const probe = new X509Certificate(
    (await made.sign({ commonName: "probe", dnsNames: [], ipAddresses: [], days: 1 })).cert,
  );
  const publicKey = await cert.publicKey.export(crypto);
  if (!(await probe.verify({ publicKey, signatureOnly: true }, crypto))) {
    throw new Error("the CA key does not match the CA certificate");
  }
  return made;
}

async function authority(issuer: X509Certificate, signingKey: CryptoKey): Promise<Authority> {
  const certify: Authority["certify"] = async (key, { commonName, dnsNames, ipAddresses, days, backdatedMs }) => {
    const publicKey = await importPublicKey(key);
    const cert = await X509CertificateGenerator.create(
      {
        subject: [{ CN: [commonName] }],
        issuer: issuer.subject,
        publicKey,
        signingKey,
        ...validity(days, backdatedMs),
        serialNumber: serialNumber(),
        signingAlgorithm: SIGNATURE,
        extensions: await leafExtensions(issuer, publicKey, dnsNames, ipAddresses),
      },
      crypto,
    );
    return `${cert.toString("pem")}\n`;
  };
  return {
    cert: `${issuer.toString("pem")}\n`,
    key: await pemOf(signingKey),
    certify,
    async sign(request) {
      const key = await createKey();
      return { cert: await certify(createPublicKey(key), request), key };
    },
  };
}

async function leafExtensions(
  issuer: X509Certificate,
  publicKey: CryptoKey,
  dnsNames: readonly string[],
  ipAddresses: readonly string[],
): Promise<Extension[]> {
  const names: JsonGeneralName[] = [
    ...dnsNames.map((value) => ({ type: "dns" as const, value })),
    ...ipAddresses.map((value) => ({ type: "ip" as const, value })),
  ];
  return [
    new BasicConstraintsExtension(false, undefined, true),
    new KeyUsagesExtension(KeyUsageFlags.digitalSignature | KeyUsageFlags.keyEncipherment, true),
    // Every server calls others, too.
    new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth, ExtendedKeyUsage.clientAuth]),
    await SubjectKeyIdentifierExtension.create(publicKey, false, crypto),
    await AuthorityKeyIdentifierExtension.create(issuer, false, crypto),
    ...(names.length === 0 ? [] : [new SubjectAlternativeNameExtension(names)]),
  ];
}

function newKeys(): Promise<CryptoKeyPair> {
  return crypto.subtle.generateKey(KEY, true, ["sign", "verify"]);
}

interface Validity {
  readonly notBefore: Date;
  readonly notAfter: Date;
}

function validity(days: number, backdatedMs: number = BACKDATED_MS): Validity {
  const now = Date.now();
  return { notBefore: new Date(now - backdatedMs), notAfter: new Date(now + days * DAY_MS) };
}

function serialNumber(): string {
  const bytes = Buffer.from(crypto.getRandomValues(new Uint8Array(SERIAL_BYTES)));
  // Positive, and without leading zeros.
  bytes[0] = ((bytes[0] as number) & 0x3f) | 0x40;
  return bytes.toString("hex");
}

async function pemOf(key: CryptoKey): Promise<string> {
  return `${PemConverter.encode(await crypto.subtle.exportKey("pkcs8", key), "PRIVATE KEY")}\n`;
}
