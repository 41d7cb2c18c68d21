// Notices two running servers with one name, as when a machine that was replaced comes back.
import type { Clock, Logger } from "@steppe/model";
import type { Member } from "@steppe/proto";
import { ALIVE } from "@steppe/rpc";

/** How long a duplicate name is reported after its last sighting. Servers announce themselves once a second. */
const HEARD_MS = 5000;

export class Namesakes {
  readonly #self: Member;
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** By server name: the newest incarnation seen, and when a second process with that name was last heard from. */
  readonly #heard: Map<string, { readonly newest: Member; readonly olderMs: number }> = new Map();

  constructor(self: Member, { clock, logger }: { readonly clock: Clock; readonly logger: Logger }) {
    this.#self = self;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Records an announcement that a server has sent about itself. */
  hear(member: Member): void {
    const { Name, ID, Incarnation, Status } = member;
    if (Status !== ALIVE) return;
    const { newest = member, olderMs = Number.NEGATIVE_INFINITY } = this.#heard.get(Name) ?? {};
    const other = Name === this.#self.Name ? this.#self : newest;
    // Not a duplicate if the announcement is from the known process, or from a newer process of another server, as
    // after a restart. That server's name is a duplicate only if the older process announces itself again.
    if (ID === other.ID || (other === newest && Incarnation > newest.Incarnation)) {
      this.#heard.set(Name, { newest: member, olderMs });
      return;
    }
    if (!this.has(Name)) {
      const addresses = [other, member].map(({ Address, GrpcPort }) => `${Address}:${GrpcPort}`);
      this.#logger.warn({ server: Name, addresses }, "two running servers have the same name; stop one of them");
    }
    this.#heard.set(Name, { newest, olderMs: this.#clock.monotonicMs() });
  }

  has(name: string): boolean {
    return this.#clock.monotonicMs() - (this.#heard.get(name)?.olderMs ?? Number.NEGATIVE_INFINITY) < HEARD_MS;
  }
}
