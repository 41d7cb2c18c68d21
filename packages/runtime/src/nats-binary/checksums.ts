/**
 * The SHA-256 of each archive of the tested nats-server. They are kept here, because the host of the archives must not
 * vouch for them. Those for Linux are from the Dockerfile of the official image, in nats-io/nats-docker.
 */
export const CHECKSUMS: ReadonlyMap<string, string> = new Map([
  ["nats-server-v2.15.1-darwin-amd64", "3cba5976a4fbd022669d3401cab4147faeb2b4c079712c882edb9ae4e52feb06"],
  ["nats-server-v2.15.1-darwin-arm64", "ed0fe39222ec2e317c4d0e1a9cdc16c63ec523d94f9355d24a902a4db2655ffd"],
  ["nats-server-v2.15.1-linux-amd64", "bf5edc7b1ce98e885c368cb43a886eb148dc5d0551d99f3cf6141fb5e1954c70"],
  ["nats-server-v2.15.1-linux-arm64", "e2fbab4cad7d3c76e3052eb959570393c9d73ba756b70bf8e9eea61e9ae6d49c"],
  ["nats-server-v2.15.1-linux-arm7", "ddac3887f9b0e17d657d1124bfd648d2f3d98b8b12a0918a0443eff079d2c238"],
  ["nats-server-v2.15.1-linux-loong64", "c0875670e7a5fda318e4114cd549b39c77f3294ebb32f90f78c6e7c83635d8d9"],
  ["nats-server-v2.15.1-linux-ppc64le", "4918414d24b16c30e71352e362b2d89e9e47c557514cefb5d4c6f2523cfee73d"],
  ["nats-server-v2.15.1-linux-s390x", "478644ef83c46f585f9714b05201b5596e718cdd55ef295fb31abef6a71b4646"],
]);
