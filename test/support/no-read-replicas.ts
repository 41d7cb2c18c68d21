/** Spares each server the process that copies other regions. For tests of several regions that read no copy. */
export const NO_READ_REPLICAS = { federation: { follow: [] } };
