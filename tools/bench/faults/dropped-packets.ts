// Three servers that run their own NATS cannot reach each other for a while: how soon after that each takes a write.
import { setTimeout as sleep } from "node:timers/promises";
import { percentile } from "@steppe/checkers";
import { dropPackets, Machines } from "../../../test/support/machines.ts";
import { SteadyWrites } from "../../../test/support/steady-writes.ts";
import { replicated } from "../nomad/leader.ts";

export async function droppedPackets(rounds: number, partitionMs: number): Promise<void> {
  await using machines = new Machines();
  const servers = await machines.three();
  await Promise.all(servers.map((it) => it.start()));
  const pauses: number[] = [];
  for (let n = 1; n <= rounds; n++) {
    await replicated(servers);
    await using writes = new SteadyWrites(servers);
    await writes.resumed();
    {
      using _ = dropPackets(servers);
      await sleep(partitionMs);
    }
    const { writesMs } = await writes.resumed();
    pauses.push(writesMs);
    process.stdout.write(
      `round ${n}: every server took a write ${writesMs.toFixed(0)} ms after the network was back\n`,
    );
  }
  const [median, most] = [percentile(pauses, 0.5) ?? 0, Math.max(...pauses)].map((ms) => `${ms.toFixed(0)} ms`);
  process.stdout.write(`${rounds} rounds: median ${median}, most ${most}\n`);
}
