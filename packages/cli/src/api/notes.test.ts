import { ApiError, type Transport } from "@steppe/api-client";
import { expect, test } from "vitest";
import { explained } from "./notes.ts";

async function failure(address: string, code: string): Promise<string> {
  const cause = Object.assign(new Error("failed"), { code });
  const send: Transport = () => Promise.reject(new ApiError(0, cause.message, { cause }));
  const error = await explained(send, address, "")({} as Parameters<Transport>[0]).catch((it: unknown) => it);
  return (error as Error).message;
}

test.each([
  ["https://agent:4646", "SELF_SIGNED_CERT_IN_CHAIN", "NOMAD_CACERT"],
  ["https://agent:4646", "UNABLE_TO_VERIFY_LEAF_SIGNATURE", "NOMAD_CACERT"],
  ["https://agent:4646", "ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED", "NOMAD_CLIENT_CERT"],
  ["http://agent:4646", "ECONNRESET", "use https://"],
])("at %s, the error %s names its remedy", async (address, code, remedy) => {
  expect(await failure(address, code)).toContain(remedy);
});

test("a reset of an HTTPS connection gets no advice", async () => {
  expect(await failure("https://agent:4646", "ECONNRESET")).toBe(
    "cannot reach the agent at https://agent:4646: failed",
  );
});
