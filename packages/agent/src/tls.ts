// Loads the agent's TLS files, and checks that other agents will accept its certificate.

import { X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { createSecureContext } from "node:tls";
import { type Logger, messageOf, SteppeError } from "@steppe/model";
import { certificateNames, describeNames, hasRole, TlsIdentity, type TlsMaterial, type TlsSettings } from "@steppe/rpc";
import { fileProblem } from "@steppe/runtime/unreadable";
import type { AgentConfig, TlsConfig } from "./config/index.ts";

/** Returns undefined if TLS is not configured. Rejects if the files are unreadable or invalid. */
export async function openTls(config: AgentConfig, ownerOf?: TlsSettings["ownerOf"]): Promise<TlsIdentity | undefined> {
  const { tls } = config;
  if (tls === undefined) return undefined;
  const material = await readMaterial(tls);
  checkNames(config, tls, material);
  return new TlsIdentity(material, { verifyNames: tls.verifyServerHostname, minVersion: tls.minVersion, ownerOf });
}

/** Rereads the TLS files for new connections. If they are invalid, logs an error and keeps the old certificates. */
export async function reloadTls(config: AgentConfig, identity: TlsIdentity, logger: Logger): Promise<void> {
  if (config.tls === undefined) return;
  try {
    const material = await readMaterial(config.tls);
    checkNames(config, config.tls, material);
    identity.replace(material);
    const { validTo } = new X509Certificate(material.cert);
    logger.info({ cert: config.tls.certFile, validTo }, "TLS certificates reloaded");
  } catch (err) {
    logger.error({ err }, "cannot load the new TLS certificates; keeping the previous ones");
  }
}

async function readMaterial({ caFile, certFile, keyFile }: TlsConfig): Promise<TlsMaterial> {
  // Read sequentially, so that the error always names the same file if several are missing.
  const ca = await read("tls.ca_file", caFile);
  const cert = await read("tls.cert_file", certFile);
  const key = await read("tls.key_file", keyFile);
  const material = { ca, cert, key };
  checkPair(material, certFile, keyFile);
  return material;
}

async function read(option: string, file: string): Promise<Buffer> {
  try {
    return await readFile(file);
  } catch (cause) {
    throw new SteppeError("invalid", `${option} ${file} cannot be read: ${fileProblem(file, cause)}`, { cause });
  }
}

function checkPair({ ca, cert, key }: TlsMaterial, certFile: string, keyFile: string): void {
  try {
    createSecureContext({ ca, cert, key });
  } catch (cause) {
    const reason = messageOf(cause);
    throw new SteppeError(
      "invalid",
      `tls.cert_file ${certFile} and tls.key_file ${keyFile} cannot be used: ${reason}`,
      {
        cause,
      },
    );
  }
}

/** Fails early if the certificate lacks this agent's role and region. Otherwise only its peers would log errors. */
function checkNames({ server, region }: AgentConfig, tls: TlsConfig, { cert }: TlsMaterial): void {
  if (!tls.rpc || !tls.verifyServerHostname) return;
  const role = server.enabled ? "server" : "client";
  const names = certificateNames(new X509Certificate(cert).subjectAltName);
  if (hasRole(names, role, region) || (role === "client" && hasRole(names, "server", region))) return;
  throw new SteppeError(
    "invalid",
    `tls.cert_file ${tls.certFile} has ${describeNames(names)}; this agent needs ${role}.${region.toLowerCase()}.steppe ` +
      `(steppe tls cert create -${role} -region ${region}), or tls.verify_server_hostname = false`,
  );
}
