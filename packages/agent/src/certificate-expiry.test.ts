import { X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { TlsIdentity } from "@steppe/rpc";
import { type Authority, createAuthority } from "@steppe/runtime/certificates";
import { createStepClock, eventually, recordingLogger } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { CertificateExpiry, type ExpiryDeps } from "./certificate-expiry.ts";

const DAY_MS = 86_400_000;
const OK = { ok: true, message: "ok" };

async function material(by: Authority, days: number, ca = by.cert) {
  return { ca, ...(await by.sign({ commonName: "agent", dnsNames: [], ipAddresses: [], days })) };
}

function watch(files: Pick<ExpiryDeps, "identity" | "nats">) {
  const [steps, logger, startMs] = [createStepClock(), recordingLogger(), Date.now()];
  let skippedMs = 0;
  const monotonicMs = () => steps.monotonicMs() + skippedMs;
  const clock = { after: steps.after, monotonicMs, wallNs: () => (startMs + monotonicMs()) * 1e6 };
  const expiry = new CertificateExpiry({ ...files, clock, logger });
  onTestFinished(() => expiry.close());
  /** Goes to that day, and lets the periodic check run. */
  const onDay = async (day: number) => {
    skippedMs = day * DAY_MS;
    await steps.advance(10_000);
    return expiry.health(OK);
  };
  const gauges = () => expiry.readings().map(({ labels, value }) => [labels?.certificate, value]);
  return { expiry, logger, onDay, gauges };
}

test.each([
  [10, 8.9, 9.1],
  [1000, 969.9, 970.1],
])("a certificate of %d days is fine on day %d, and near its end on day %d", async (days, before, after) => {
  const identity = new TlsIdentity(await material(await createAuthority("ca", 5000), days));
  const { onDay } = watch({ identity });
  const end = new Date(new X509Certificate(identity.material.cert).validTo).toISOString().replace(".000", "");
  expect(await onDay(before)).toEqual(OK);
  expect(await onDay(after)).toEqual({ ok: true, message: `the agent's certificate expires at ${end}` });
  expect(await onDay(days)).toEqual({ ok: false, message: `the agent's certificate expired at ${end}` });
  expect(await onDay(-1)).toEqual({ ok: false, message: expect.stringContaining("is not valid before") });
});

test("each state is logged at once and then daily, and a renewal ends the warning", async () => {
  const authority = await createAuthority("ca", 5000);
  const identity = new TlsIdentity(await material(authority, 100));
  const { expiry, logger, onDay, gauges } = watch({ identity });
  for (const day of [0, 98.5, 99, 99.6, 100.1, 100.2]) await onDay(day);
  expect(logger.lines.map(({ level }) => level)).toEqual(["warn", "warn", "error"]);
  expect(gauges().slice(0, 2)).toEqual([
    ["agent", expect.closeTo(-0.2 * 86_400, -3)],
    ["agent", 1],
  ]);
  identity.replace(await material(authority, 1000));
  expect(expiry.health({ ok: false, message: "starting" })).toEqual({ ok: false, message: "starting" });
});

test("while the CA is replaced, only the one that signed the agent's certificate counts", async () => {
  const [old, next] = [await createAuthority("ca", 10), await createAuthority("ca", 1000)];
  const both = next.cert + old.cert;
  const identity = new TlsIdentity(await material(old, 500, both));
  const { expiry, onDay } = watch({ identity });
  expect(await onDay(11)).toEqual({ ok: false, message: expect.stringMatching(/^the agent's CA certificate expired/) });
  identity.replace(await material(next, 500, both));
  expect(expiry.health(OK)).toEqual(OK);
});

test("the files of nats.tls are read again without a reload; without a certificate, the last CA to end counts", async () => {
  const folder = mkdtempSync(join(tmpdir(), "steppe-expiry-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const caFile = join(folder, "ca.pem");
  const [old, next] = [await createAuthority("old", 10), await createAuthority("next", 1000)];
  writeFileSync(caFile, old.cert);
  const { onDay } = watch({ nats: { caFile, certFile: undefined, keyFile: undefined } });
  await eventually(async () => expect((await onDay(9.5)).message).toContain("CA certificate of nats.tls expires"));
  writeFileSync(caFile, old.cert + next.cert);
  await eventually(async () => expect(await onDay(9.5)).toEqual(OK));
});
