// Deploys a job to the regions us and eu, and follows it until it runs in both. Start them with `steppe cluster up`.
import { Client, type JobInput } from "steppe/client";

const greet = { command: "/bin/sh", args: ["-c", 'echo "hello from $NOMAD_REGION"; exec sleep 3600'] };
const job: JobInput = {
  ID: "greeter",
  Multiregion: { Regions: [{ Name: "us" }, { Name: "eu" }] },
  TaskGroups: [
    {
      Name: "greeters",
      Count: 1,
      Update: { MinHealthyTime: 1e9 }, // Durations are in nanoseconds.
      Tasks: [{ Name: "greet", Driver: "raw_exec", Config: greet, Resources: { CPU: 50, MemoryMB: 32 } }],
    },
  ],
};

const client = new Client(); // Reads NOMAD_ADDR and the other NOMAD_* variables.
const { outcome, causes } = await client.deploy(job, {
  signal: AbortSignal.timeout(120_000),
  onProgress: ({ region, state, detail }) => console.log(`${region}: ${state} ${detail}`),
});
if (outcome !== "successful") throw new Error(`${outcome}: ${causes.map(({ detail }) => detail).join("; ")}`);

for (const region of ["us", "eu"]) {
  const allocations = await client.jobs.allocations("greeter", { region });
  for (const { ID, Name } of allocations.filter(({ ClientStatus }) => ClientStatus === "running")) {
    for await (const line of client.logs(ID, "greet", { region })) console.log(`${Name}: ${line}`);
  }
}
