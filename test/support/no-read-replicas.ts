/** Turns off read replicas, which saves each server a process. For multi-region tests that do not use them. */
export const NO_READ_REPLICAS = { federation: { follow: [] } };
