const SECOND_NS = 1e9;
const SERVER = `const { NOMAD_REGION, NOMAD_IP_http, NOMAD_PORT_http } = process.env;
require("node:http").createServer((_, response) => response.end(NOMAD_REGION)).listen(NOMAD_PORT_http, NOMAD_IP_http);`;

/** An HTTP service that responds with its region's name. It fails over, and back, after `delay`. */
export function shopJob(regions: readonly string[], count: number, delay: string): object {
  const check = { Type: "http", Path: "/", Interval: SECOND_NS, Timeout: SECOND_NS };
  const task = {
    Name: "web",
    Driver: "raw_exec",
    Config: { command: process.execPath, args: ["-e", SERVER] },
    Resources: { CPU: 50, MemoryMB: 64 },
  };
  const group = {
    Name: "web",
    Count: 0,
    Networks: [{ DynamicPorts: [{ Label: "http" }] }],
    Services: [{ Name: "shop", PortLabel: "http", Provider: "nomad", Checks: [check] }],
    // The default restart delay (15 s) and minimum healthy time (10 s) would take up most of the demo.
    RestartPolicy: { Delay: SECOND_NS },
    Update: { MinHealthyTime: SECOND_NS / 2 },
    Tasks: [task],
  };
  return {
    ID: "shop",
    Meta: { steppe_failover_after: delay, steppe_failback_after: delay },
    Multiregion: { Regions: regions.map((Name) => ({ Name, Count: count })) },
    TaskGroups: [group],
  };
}
