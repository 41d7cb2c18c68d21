import coerce from "semver/functions/coerce.js";
import satisfies from "semver/functions/satisfies.js";
import { mapOf, textOf } from "../functions/arguments.ts";
import { type Functions, goString, STRING } from "../index.ts";

function versionOf(text: unknown): NonNullable<ReturnType<typeof coerce>> {
  const version = /^v?\d/.test(textOf(text)) ? coerce(textOf(text), { includePrerelease: true }) : null;
  if (version === null) throw new Error("Invalid Semantic Version");
  return version;
}

export const VERSIONS: Functions = {
  semver: (text) => {
    const version = versionOf(text);
    const build = version.build.join(".");
    return {
      Major: BigInt(version.major),
      Minor: BigInt(version.minor),
      Patch: BigInt(version.patch),
      Prerelease: version.prerelease.join("."),
      Metadata: build,
      Original: textOf(text),
      Compare: (other: unknown) => BigInt(version.compare(versionOf(other))),
      [STRING]: () => (build === "" ? version.version : `${version.version}+${build}`),
    };
  },
  // npm's ranges have neither commas nor `!=`, and admit a pre-release only of the very version that they name.
  semverCompare: (constraint, text) =>
    textOf(constraint)
      .split("||")
      .some((all) => {
        const options = { includePrerelease: /\d-\w/.test(all) };
        const holds = (range: string) => satisfies(versionOf(text), range, options);
        const excluded = [...all.matchAll(/!=\s*([^\s,]+)/g)].map(([, range = ""]) => range);
        return holds(all.replace(/!=\s*[^\s,]+|,/g, " ")) && !excluded.some(holds);
      }),
};

/** RFC 3986, appendix B. */
const URI = /^(?:([^:/?#]+):)?(?:\/\/(?:([^/?#]*)@)?([^/?#]*))?([^?#]*)(?:\?([^#]*))?(?:#(.*))?$/s;

export const URLS: Functions = {
  urlParse: (text) => {
    const [, scheme = "", userinfo = "", host, rest = "", query = "", fragment = ""] = URI.exec(textOf(text)) ?? [];
    const isOpaque = scheme !== "" && host === undefined && !rest.startsWith("/");
    const hostname = (host ?? "").replace(/:\d*$/, "").replace(/^\[(.*)\]$/, "$1");
    const [opaque, path] = isOpaque ? [rest, ""] : ["", decodeURIComponent(rest)];
    return new Map(Object.entries({ scheme, userinfo, host: host ?? "", hostname, opaque, path, query, fragment }));
  },
  urlJoin: (parts) => {
    const part = (name: string, before = "", after = "") => {
      const text = goString(mapOf(parts).get(name) ?? "");
      return text === "" ? "" : before + text + after;
    };
    const path = encodeURI(part("path").replace(/^(?=[^/])/, part("host") && "/"));
    const place = part("opaque") || part("host", `//${part("userinfo", "", "@")}`) + path;
    return part("scheme", "", ":") + place + part("query", "?") + part("fragment", "#");
  },
};
