// What healthy services reply, by path, reduced to the fields that Steppe reads.
import { createHash } from "node:crypto";
import { gzipSync } from "node:zlib";

const auth = { client_token: "task-token", renewable: true, lease_duration: 60 };
const lease = { request_id: "r", lease_id: "l", lease_duration: 60, renewable: true };
const archive = gzipSync("the artifact");

export const GOOD_REPLIES: Readonly<Record<string, unknown>> = {
  // Vault
  "/v1/sys/seal-status": { version: "2.0.1", cluster_id: "id", cluster_name: "name" },
  "/v1/auth/jwt-nomad/login": { auth },
  "/v1/auth/token/create": { auth },
  "/v1/auth/token/renew-self": { auth: { ...auth, client_token: "renewed" } },
  "/v1/sys/internal/ui/mounts/kv/a": { data: { path: "kv/", options: { version: "2" } } },
  "/v1/sys/leases/renew": lease,
  "/v1/secret/a": { ...lease, data: {} },
  "/v1/secret": { data: { keys: ["a"] } },
  // Consul
  "/v1/agent/self": { Config: { Version: "1.21.0", Revision: "r", Datacenter: "dc1", NodeName: "c", Server: true } },
  "/v1/agent/services": { left: { Meta: { "steppe-node": "n" } } },
  "/v1/kv/a": [{ Key: "a", Value: "MQ==" }],
  "/v1/catalog/services": { db: ["v1"] },
  "/v1/health/service/db": [
    {
      Node: { Node: "c", Address: "127.0.0.1" },
      Service: { ID: "db-1", Service: "db", Address: "", Port: 5432, Tags: ["v1"] },
      Checks: [{ CheckID: "c", Name: "c", Status: "passing" }],
    },
  ],
  // Docker
  "/version": { Version: "28.5.2" },
  "/info": { OSType: "linux", Runtimes: {} },
  "/networks/bridge": { IPAM: { Config: [{ Gateway: "172.17.0.1" }] } },
  "/images/app/json": { Id: "sha256:1", RepoTags: ["app:1"], RepoDigests: [] },
  "/images/create": { id: "0123456789ab", status: "Downloading", progressDetail: { current: 1, total: 2 } },
  "/images/load": { stream: "Loaded image: app:1" },
  "/containers/json": [{ Id: "left", Names: ["/left"], Labels: {} }],
  "/containers/create": { Id: "c" },
  "/containers/c/json": {
    Id: "c",
    State: { Running: false, ExitCode: 3, OOMKilled: false, Pid: 0 },
    NetworkSettings: { IPAddress: "" },
  },
  "/containers/c/logs": Buffer.from("\x01\0\0\0\0\0\0\x212026-01-01T00:00:00.000000000Z a\n"),
  "/containers/c/wait": { StatusCode: 3 },
  "/containers/c/stats": { memory_stats: { usage: 1 }, cpu_stats: { cpu_usage: { usage_in_usermode: 1 } } },
  "/containers/t-a/exec": { Id: "e" },
  "/exec/e/json": { Running: false, ExitCode: 0, Pid: 0, ContainerID: "c" },
  // An artifact server
  "/app.gz": archive,
  "/sums": Buffer.from(`${createHash("sha256").update(archive).digest("hex")}  app.gz\n`),
};
