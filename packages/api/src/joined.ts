import type { JoinedMachine, Receipts } from "@steppe/machines";
import type { ServerSecret } from "./server-secret.ts";

/** What the API needs of a server that has joined its installation with a token. */
export interface Joined {
  readonly machine: JoinedMachine;
  readonly receipts: Receipts;
  readonly secret: ServerSecret;
}
