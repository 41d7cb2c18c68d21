// Stubs for unavailable template functions. Each throws an error that gives the reason.
import type { Functions } from "@steppe/template";

const CERTIFICATES = ["genCA", "genSelfSignedCert", "genSignedCert"].flatMap((it) => [it, `${it}WithKey`]);

export const REFUSED_FUNCTIONS: Functions = {
  // These functions would give a template access to the host. Nomad disables them too.
  ...refusing(["executeTemplate", "plugin", "writeToFile"], "function is disabled"),
  ...refusing(["exportedServices", "importedServices"], "Consul Enterprise's partitions are not supported"),
  ...refusing(
    [...CERTIFICATES, "buildCustomCert", "derivePassword"].map((name) => `sprig_${name}`),
    "not supported: issue certificates and passwords with Vault, or in a prestart task",
  ),
};

export const WITHOUT_CONSUL: Functions = refusing(
  ["caLeaf", "caRoots", "connect", "datacenters", "node", "nodes", "partitions", "peerings"],
  "requires Consul: add a consul block to the node agent's configuration",
);

/** Used for a task that has no Vault token. */
export const WITHOUT_VAULT: Functions = refusing(
  ["pkiCert", "secret", "secrets"],
  "requires Vault: add a vault block to the task, and enable vault in the node agent's configuration",
);

function refusing(names: readonly string[], reason: string): Functions {
  const refuse = () => {
    throw new Error(reason);
  };
  return Object.fromEntries(names.map((name) => [name, refuse]));
}
