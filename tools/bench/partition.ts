// Three servers that run their own NATS cannot reach each other for a while: how soon after that each takes a write.
import { setTimeout as sleep } from "node:timers/promises";
import { replicated } from "../../test/support/leader.ts";
import { dropPackets, Machines } from "../../test/support/machines.ts";
import { SteadyWrites } from "../../test/support/steady-writes.ts";
import { ROUNDS, rounds } from "./live/rounds.ts";
import type { Scenario } from "./scenario.ts";

const PARTITION_MS = 22_000;

export const partition: Scenario = {
  name: "partition",
  summary: "three machines that are all cut off from each other: the next write (needs scripts/isolated.sh)",
  async run() {
    await using machines = new Machines();
    const servers = await machines.three();
    await Promise.all(servers.map((it) => it.start()));
    const { writesMs } = await rounds(ROUNDS, async () => {
      await replicated(servers);
      await using writes = new SteadyWrites(servers);
      await writes.resumed();
      {
        using _ = dropPackets(servers);
        await sleep(PARTITION_MS);
      }
      return await writes.resumed();
    });
    return [
      { title: "From the end of a partition of all three, ms", columns: ["to a write on each"], rows: [[writesMs]] },
    ];
  },
};
