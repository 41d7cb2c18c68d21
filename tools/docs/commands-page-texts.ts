// The parts of docs/reference/commands.md that no declaration of a command holds.

export const INTRODUCTION: string = `This is the reference of the \`steppe\` CLI. \`steppe help COMMAND\` prints the same text for one command, or lists the
subcommands of a group. \`npm run docs\` generates this page from the
declarations in \`packages/cli\`.`;

export const SYNTAX: string = `- Write a flag as \`-name value\` or \`-name=value\`, with one dash or two. \`--\` ends the flags.
- A flag without a value is a switch, and is disabled by default unless its description says otherwise. \`-name=false\`
  disables it. A flag listed as \`-name=false\` is enabled by default.
- Flags may come before or after the arguments, except in \`alloc exec\`, \`cluster exec\` and \`var lock\`, where they
  must come first.
- A duration is a number with a unit, such as \`500ms\`, \`30s\` or \`1h30m\`.
- The arguments \`JOB\`, \`ALLOC\`, \`NODE\`, \`DEPLOYMENT\` and \`EVALUATION\` are IDs. A unique prefix is enough.

These commands also have a short form:`;

/** A test checks that every variable which packages/cli reads is here. */
export const ENVIRONMENT: Readonly<Record<string, string>> = {
  NOMAD_ADDR: "Default of `-address`.",
  NOMAD_REGION: "Default of `-region` in commands that call an agent.",
  NOMAD_NAMESPACE: "Default of `-namespace`.",
  NOMAD_TOKEN: "Default of `-token`.",
  NOMAD_HTTP_AUTH:
    "`USER:PASSWORD` for [Basic authentication](../operating/operations.md#proxies), unless the address has its own.",
  HTTP_PROXY: "The [proxy](../operating/operations.md#proxies) for an `http` address.",
  HTTPS_PROXY: "The proxy for an `https` address.",
  NO_PROXY: "Domains, addresses and CIDR ranges that are reached directly, separated by commas.",
  NOMAD_CACERT: "Default of `-ca-cert`.",
  NOMAD_CAPATH: "Default of `-ca-path`.",
  NOMAD_CLIENT_CERT: "Default of `-client-cert`.",
  NOMAD_CLIENT_KEY: "Default of `-client-key`.",
  NOMAD_TLS_SERVER_NAME: "Default of `-tls-server-name`.",
  NOMAD_SKIP_VERIFY: "`1`, `t` or `true` enables `-tls-skip-verify`.",
  NOMAD_CLI_NO_COLOR: "Any non-empty value enables `-no-color`.",
  NOMAD_CLI_FORCE_COLOR: "Any non-empty value enables `-force-color`.",
  NO_COLOR: "Disables colored output, unless color is forced.",
  NOMAD_VAR_name: "Sets the HCL variable `name` of a job file.",
  STEPPE_JOIN_TOKEN: "The token for `join` and `login`, if their command line has none.",
  STEPPE_IMPORT_TOKEN: "Default of `-from-token` in [`import`](#import).",
  SHELL: "The shell in which [`var lock`](#var-lock) runs its command. Default: `/bin/sh`.",
  COMP_LINE: "Set by the shell during [completion](#completion). If it is set, `steppe` only prints completions.",
  CURL_CA_BUNDLE: "The certificates to which [`env`](#env) adds the login's CA. Default: the system's.",
  XDG_CONFIG_HOME:
    "The [login](../operating/machines.md) is saved in its `steppe/login` subdirectory. Default: `~/.config`.",
  XDG_CACHE_HOME: "Downloads are cached in its `steppe` subdirectory. Default: `~/.cache`.",
  NATS_SERVER: "The [nats-server](../start/install.md#nats-server) binary that clusters and replicated regions run.",
  STEPPE_NATS_RELEASES: "A mirror to download [nats-server](../start/install.md#nats-server) from.",
  STEPPE_TRACING: "`off` stops an agent or a worker from [tracing](../operating/tracing.md) writes.",
  STEPPE_SECRETS_TMPFS: "`off` stops a node agent from mounting a tmpfs for [task secrets](../using/task-files.md).",
  STEPPE_IMAGE:
    "The image of agents in a [cluster in containers](../testing/cluster.md#in-containers). That page lists further variables.",
};

export const EXIT_CODES: string = `| code | meaning |
| --- | --- |
| 0 | Success. With \`-queue\`, also a write that was queued and is not applied yet. |
| 1 | An error, such as invalid usage, an unreachable agent, a rejected request or a failed deployment. |
| 2 | A command that monitors an evaluation, such as \`job run\`, could not place an allocation. |
| 127 | Unknown command. A missing or unknown subcommand of \`operator\`, \`tls\` or \`cluster\` exits with 1. |
| 130 | An agent or a worker received a second signal while shutting down. |

Some commands define their own codes, which their descriptions list: [\`job plan\`](#job-plan),
[\`job dispatch -wait\`](#job-dispatch), [\`check\`](#check), [\`import\`](#import),
[\`acl replication status\`](#acl-replication-status), [\`cluster\`](#cluster) and [\`chaos\`](#chaos).
[\`alloc exec\`](#alloc-exec), [\`job action\`](#job-action) and [\`var lock\`](#var-lock) exit with the code of the command
that they run.`;

export const TEMPLATES: string = `\`-t\` takes a Go template, with Sprig's functions under the prefix \`sprig_\`. It receives what \`-json\` prints, with the
types that it has in Nomad's CLI.

| value | in a template |
| --- | --- |
| map | \`{{index .Attributes "kernel.name"}}\`, \`{{range $name, $state := .TaskStates}}…{{end}}\` |
| integer | \`{{if gt .Version 0}}…{{end}}\`, \`{{sprig_div .SubmitTime 1000000000}}\` |
| time | \`{{.StartedAt.Format "15:04"}}\`; also \`After\`, \`Before\`, \`IsZero\`, \`Sub\`, \`Unix\`, \`UnixMilli\`, \`UTC\` and \`Year\`. \`sprig_date\` uses the local time zone. |
| duration | prints as \`1m30s\`; has \`Hours\`, \`Minutes\`, \`Seconds\`, \`Milliseconds\` and \`Nanoseconds\` |`;

export const JOB_FILE_PATHS: string = `\`file\`, \`filebase64\`, \`fileexists\`, \`fileset\` and \`abspath\` look for a relative path in the job file's directory first,
and then in the working directory. Nomad looks only in the working directory. If both have a match and the results differ,
the command uses the first and prints a warning. \`abspath\` resolves a path that exists in neither from the job file's
directory, also with a warning. A job from standard input or a URL has only the working directory.`;
