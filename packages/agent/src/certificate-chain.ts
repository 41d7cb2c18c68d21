// Finds the certificates on which a process depends, among those in its files.

import { X509Certificate } from "node:crypto";

export interface Validity {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface Chain {
  readonly leaf: Validity | undefined;
  readonly authorities: readonly Validity[];
}

/**
 * The first certificate of `certPem`, and the CAs above it. Other CAs do not count: while a CA is replaced, the old one
 * may end once nothing is signed by it, and each agent that still depends on it says so itself. If `caPem` has none of
 * the chain, it only verifies peers, and its CA that lasts longest counts.
 */
export function chainOf(certPem: string, caPem: string): Chain {
  const [leaf, ...intermediates] = parseAll(certPem);
  const trusted = parseAll(caPem);
  const chain = leaf === undefined ? [] : issuersOf(leaf, [...trusted, ...intermediates]);
  const others = chain.some((it) => trusted.includes(it)) ? [] : longestFirst(trusted).slice(0, 1);
  return { leaf: leaf && validityOf(leaf), authorities: [...chain, ...others].map(validityOf) };
}

/** A CA that was issued again with the same key counts with its later end. */
function issuersOf(cert: X509Certificate, candidates: readonly X509Certificate[]): X509Certificate[] {
  const issuers = candidates.filter((it) => cert.checkIssued(it) && cert.verify(it.publicKey));
  const [issuer] = longestFirst(issuers);
  if (issuer === undefined) return [];
  const rest = candidates.filter((it) => !issuers.includes(it));
  return [issuer, ...issuersOf(issuer, rest)];
}

function longestFirst(certs: readonly X509Certificate[]): X509Certificate[] {
  return certs.toSorted((a, b) => validityOf(b).toMs - validityOf(a).toMs);
}

function validityOf({ validFrom, validTo }: X509Certificate): Validity {
  return { fromMs: Date.parse(validFrom), toMs: Date.parse(validTo) };
}

/** Skips a damaged certificate, which TLS cannot use either. */
function parseAll(pem: string): X509Certificate[] {
  return (pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).flatMap((block) => {
    try {
      return [new X509Certificate(block)];
    } catch {
      return [];
    }
  });
}
