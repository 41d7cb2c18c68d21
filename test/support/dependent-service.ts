// A service in us that answers only if it reaches one in eu.

const BACK = `require("http").createServer((_, response) => response.end("stock")).listen(process.env.NOMAD_PORT_http)`;
const FRONT = `
  const back = "http://" + require("fs").readFileSync(process.env.NOMAD_TASK_DIR + "/back", "utf8").trim();
  require("http").createServer(async (_, response) => {
    const answer = await fetch(back, { signal: AbortSignal.timeout(1000) }).catch(() => undefined);
    response.writeHead(answer?.ok ? 200 : 502).end();
  }).listen(process.env.NOMAD_PORT_http)`;
/** The template with the backend's address. The frontend restarts when the address changes. */
const LOOKUP = '{{ range nomadService "back|all" }}{{ .Address }}:{{ .Port }}{{ end }}';

/** The files of the two jobs, by name. With an image they are docker tasks; `node` is the program otherwise. */
export function dependentService(
  runner: { readonly image: string } | { readonly node: string },
): Record<string, string> {
  const jobFile = (name: string, region: string, program: string, lookup: string): string => {
    const args = ["-e", program];
    const config =
      "image" in runner
        ? { Driver: "docker", Config: { image: runner.image, entrypoint: ["node"], args, ports: ["http"], init: true } }
        : { Driver: "raw_exec", Config: { command: runner.node, args } };
    const Templates = [{ DestPath: "local/back", EmbeddedTmpl: lookup, Splay: 0, Wait: { Min: 1e8, Max: 1e9 } }];
    const group = {
      Name: name,
      Networks: [{ DynamicPorts: [{ Label: "http" }] }],
      Services: [{ Name: name, PortLabel: "http", Provider: "nomad" }],
      Tasks: [{ Name: name, ...config, Templates }],
    };
    return JSON.stringify({ Job: { ID: name, Region: region, TaskGroups: [group] } });
  };
  return { "back.json": jobFile("back", "eu", BACK, "-"), "front.json": jobFile("front", "us", FRONT, LOOKUP) };
}

export function chaosArguments(fault: string): string[] {
  const jobs = ["-job", "back.json", "-job", "front.json", "-probe", "service:front"];
  const cluster = ["-regions", "us,eu", "-nats-nodes", "0", "-http-port", "0"];
  return [
    "chaos",
    "run",
    ...cluster,
    ...jobs,
    "-fault",
    `${fault} -at 0s -for 8s`,
    "-duration",
    "9s",
    "-max-outage",
    "5s",
  ];
}
