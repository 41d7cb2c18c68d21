// Works through a queue, and commits its offset to the store after each message.
import { setTimeout as sleep } from "node:timers/promises";

const { NOMAD_REGION, STEPPE_EPOCH, STORE_PASSWORD, STORE_URL } = process.env;

// Every request carries the epoch, so from the first one on, the store rejects this task's predecessors.
async function store(method, body) {
  const headers = { authorization: STORE_PASSWORD, epoch: STEPPE_EPOCH, region: NOMAD_REGION };
  const response = await fetch(`${STORE_URL}/offset`, { method, headers, body });
  if (!response.ok) throw new Error(await response.text());
  return Number(await response.text());
}

for (let offset = await store("GET"); ; ) {
  // The work. No check of the lease would help here: the machine can freeze between the check and the write.
  await sleep(200);
  offset = await store("PUT", String(offset + 1));
}
