// The stand-ins for Vault and Consul pass the contracts that the real ones pass.
import { startConsulDouble, startVaultDouble } from "@steppe/node-agent/internal";
import { afterAll } from "vitest";
import { consulContract } from "./consul-contract.ts";
import { AGENT_TOKEN } from "./loopback.ts";
import { vaultContract } from "./vault-contract.ts";

const jwt = "identity";
const vault = await startVaultDouble(AGENT_TOKEN, jwt);
const consul = await startConsulDouble(AGENT_TOKEN);
afterAll(() => Promise.all([vault.close(), consul.close()]));

vaultContract(() => ({
  address: vault.place.address,
  jwt,
  putSecret: vault.putSecret,
  revoke: (token) => vault.tokens.delete(token),
}));
consulContract(() => ({ address: consul.place.address, setKey: consul.setKey }));
