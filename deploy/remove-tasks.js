// The service task-cleanup of containers.yaml: when it is stopped, it removes the docker tasks of its Compose project.
import { once } from "node:events";
import { request } from "node:http";
import { hostname } from "node:os";
import { text } from "node:stream/consumers";

// A signal handler alone does not keep Node running.
const keepAlive = setInterval(() => {}, 2 ** 30);
await once(process, "SIGTERM");
clearInterval(keepAlive);

const { Config } = JSON.parse(await engine("GET", `/containers/${hostname()}/json`));
const label = `steppe.compose_project=${Config.Labels["com.docker.compose.project"]}`;
const query = new URLSearchParams({ all: "true", filters: JSON.stringify({ label: [label] }) });
const tasks = JSON.parse(await engine("GET", `/containers/json?${query}`));
await Promise.all(tasks.map(({ Id }) => engine("DELETE", `/containers/${Id}?force=true&v=true`)));

async function engine(method, path) {
  const [response] = await once(request({ socketPath: "/var/run/docker.sock", method, path }).end(), "response");
  const body = await text(response);
  if (response.statusCode >= 400) process.stderr.write(`${method} ${path}: ${body}`);
  return body;
}
