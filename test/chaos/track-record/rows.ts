// The rows of docs/testing/databases.md. Their scenarios are in examples/track-record.

/** What differs between a row and its control. */
export interface Setup {
  readonly label: string;
  /** Each is a list of conda-forge packages that are installed together, or `debian:PACKAGE`. */
  readonly programs: readonly string[];
  /** The name of the scenario file, if it is not the row's. */
  readonly scenario?: string;
  readonly variable?: string;
  /** Default: 3m. */
  readonly searchFor?: string;
  readonly env?: Readonly<Record<string, string>>;
}

export interface Row {
  /** The name of the scenario file, without `.hcl`. */
  readonly name: string;
  readonly report: string;
  /** Without kinds of fault, the row is a run and not a search. */
  readonly kinds?: string;
  /** The fault of a row that is a single run. The run chooses when to apply it. */
  readonly fault?: string;
  /** The kinds of anomaly that are the published bug. Another violation does not count. */
  readonly anomaly: RegExp;
  readonly subject: Setup;
  readonly control: Pick<Setup, "label"> & Partial<Setup>;
  /** The default settings are not expected to find the bug. */
  readonly isOutOfReach?: true;
}

const PYTHON = "python=3.12 pymongo=4.14.1 pymysql plyvel=1.5.1 leveldb=1.23 libsqlite=3.54.1";

export const ROWS: readonly Row[] = [
  {
    name: "postgres-isolation",
    report: "https://jepsen.io/analyses/postgresql-12.3",
    anomaly: /^G2$/,
    subject: { label: "PostgreSQL 12.3", programs: ["postgresql=12.3"] },
    control: { label: "18.6", programs: ["postgresql=18.6"] },
  },
  {
    name: "mysql",
    report: "https://jepsen.io/analyses/mysql-8.0.34",
    anomaly: /^G-single$/,
    subject: { label: "MySQL 8.0.33", programs: [PYTHON, "mysql-server=8.0.33"] },
    control: { label: "serializable", variable: "setting=--transaction-isolation=SERIALIZABLE" },
  },
  {
    name: "mongodb",
    report: "https://jepsen.io/analyses/mongodb-4.2.6",
    fault: "partition us/client-1",
    anomaly: /^(lost|incompatible order|G)/,
    subject: { label: "MongoDB 4.2.6", programs: [PYTHON, "mongodb=4.2.6"] },
    control: { label: "majority and snapshot", env: { OPTIONS: "w=majority&readConcernLevel=snapshot" } },
  },
  {
    name: "etcd",
    report: "https://github.com/etcd-io/etcd/issues/14370",
    kinds: "slow-disk,power-loss",
    anomaly: /^(stale read|lost update)$/,
    subject: { label: "etcd 3.4.16", programs: ["etcd=3.4.16"] },
    // conda-forge has no release with the fix, which came in 3.4.21.
    control: { label: "Debian's etcd", programs: ["debian:etcd-server"] },
  },
  {
    name: "nats",
    report: "https://jepsen.io/analyses/nats-2.12.1",
    fault: "power-loss job:nats",
    anomaly: /^lost$/,
    subject: { label: "the checkout's nats-server", programs: [] },
    control: { label: "sync_interval always", variable: "sync_interval=always" },
  },
  {
    name: "redis",
    report: "https://aphyr.com/posts/283-jepsen-redis",
    kinds: "partition",
    anomaly: /^lost$/,
    subject: { label: "Redis 7.2.11", programs: ["redis-server=7.2.11"] },
    control: { label: "WAIT for both replicas", env: { REPLICAS: "2" } },
  },
  {
    name: "sqlite",
    report: "https://www.sqlite.org/pragma.html#pragma_synchronous",
    kinds: "slow-disk,power-loss",
    anomaly: /^lost$/,
    subject: { label: "SQLite 3.54.1", programs: [PYTHON] },
    control: { label: "synchronous=extra", variable: "setting=synchronous=extra" },
  },
  {
    name: "leveldb",
    report: "https://www.usenix.org/conference/atc20/presentation/rebello",
    kinds: "fail-disk",
    anomaly: /^never written$/,
    subject: { label: "LevelDB 1.23", programs: [PYTHON] },
    // The client must still trust errors: without a failed write, no history can show the anomaly.
    control: { label: "SQLite", scenario: "sqlite" },
  },
  {
    name: "postgres-fsync",
    report: "https://wiki.postgresql.org/wiki/Fsync_Errors",
    kinds: "fail-disk,power-loss",
    anomaly: /^lost$/,
    subject: { label: "PostgreSQL 10.6", programs: ["postgresql=10.6"] },
    control: { label: "11.3", programs: ["postgresql=11.3"] },
    isOutOfReach: true,
  },
];
