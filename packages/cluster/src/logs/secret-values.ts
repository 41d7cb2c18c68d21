// Tells secrets by the names of their variables and settings. Pure.
import { unescape as decodeUrl } from "node:querystring";

const SECRET_NAME =
  /(passw(or)?d|passphrase|secret|token|credential|key(_base)?|[_.-](pass|pwd?|auth))s?(_\d+)?$|^pwd$/i;
const FILE_PATH = /^\.{0,2}\/.*\.\w+$|^\/run\//;
/** A setting within a value, as in a connection string, a URL's query, or a file of JSON or of variables. */
const SETTING = /(?<![\w.-])([\w.-]+)["']?[ \t]*[=:][ \t]*(?=(?:"([^"\n]*)"|'([^'\n]*)'|([^\s;&]+)))/g;
/** A URL's password, or else a user name that is long enough to be a token. */
const USER_INFO = /:\/\/(?:[^\s:/@]*:([^\s/]+)|([^\s:/@]{20,}))@/g;
/** As in `ALLOW_EMPTY_PASSWORD=yes`. */
const SWITCH = /^(true|false|yes|no|on|off|none|null|[01])$/i;
/** The blocks of a job that hold a task's variables, and the credentials for an image. */
const JOB_BLOCKS = ["Env", "auth"];

export function secretsOfVariables(variables: object): string[] {
  return Object.entries(variables).flatMap(([name, it]) => (typeof it === "string" ? inVariable(name, it) : []));
}

/** Leaves out references such as `${NOMAD_META_token}`. */
export function secretsOfJob(job: unknown): string[] {
  if (typeof job !== "object" || job === null) return [];
  return Object.entries(job).flatMap(([key, it]) =>
    JOB_BLOCKS.includes(key)
      ? [it ?? []]
          .flat()
          .flatMap(secretsOfVariables)
          .filter((value) => !value.includes("${"))
      : secretsOfJob(it),
  );
}

export function inVariable(name: string, value: string): string[] {
  // `PWD` is the shell's working directory, whereas `Pwd` in a connection string is a password.
  return name !== "PWD" && isSecret(name, value) ? withParts(value) : partsOf(value);
}

function isSecret(name: string, value: string): boolean {
  return SECRET_NAME.test(name) && !FILE_PATH.test(value) && !SWITCH.test(value);
}

export function withParts(value: string): string[] {
  return value === "" ? [] : [value, ...partsOf(value)];
}

/** The credentials within a value, which a program may print alone. */
function partsOf(value: string): string[] {
  const ofUrls = [...value.matchAll(USER_INFO)].map(([, password, token = ""]) => password ?? token);
  const ofSettings = [...value.matchAll(SETTING)].flatMap(([, name = "", ...forms]) => {
    const setting = forms.join("");
    return isSecret(name, setting) ? setting.split(/\\[rn]/) : [];
  });
  return [...ofUrls, ...ofUrls.map((it) => decodeUrl(it)), ...ofSettings];
}
