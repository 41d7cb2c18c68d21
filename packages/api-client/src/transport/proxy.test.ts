import { expect, test } from "vitest";
import { proxyFor } from "./proxy.ts";

test.each([
  ["http://nomad.example", "", true],
  ["http://localhost:4646", "", false],
  ["http://127.8.9.1", "", false],
  ["http://[::1]:4646", "", false],
  ["http://nomad.example", "*", false],
  ["http://nomad.example", "other, EXAMPLE", false],
  ["http://nomad.example", "ample", true],
  ["http://nomad.example.", "", true],
  ["http://nomad.example", ".example", false],
  ["http://nomad.example", "*.example", false],
  ["http://nomad.example", ".nomad.example", true],
  ["http://nomad.example", "nomad.example:80", false],
  ["http://nomad.example:4646", "nomad.example:80", true],
  ["http://10.1.2.3", "10.0.0.0/8", false],
  ["http://11.1.2.3", "10.0.0.0/8,11.0.0.0/99,11.0.0.0/x", true],
  ["http://10.1.2.3:4646", "10.1.2.3:4646", false],
  ["http://[fd00::1]", "fd00::/8", false],
  ["http://[fd00::1]:4646", "[fd00:0::1]:4646", false],
  ["http://[fd00::2]", "fd00::1", true],
])("%s with NO_PROXY=%j has a proxy: %s", (url, no_proxy, isProxied) => {
  expect(proxyFor(new URL(url), { HTTP_PROXY: "proxy:3128", no_proxy })?.host).toBe(
    isProxied ? "proxy:3128" : undefined,
  );
});

test("each scheme has its variable, of which upper case comes first", () => {
  const env = { HTTP_PROXY: "upper", http_proxy: "lower", https_proxy: "secure" };
  expect(["http://a", "https://a"].map((it) => proxyFor(new URL(it), env)?.host)).toEqual(["upper", "secure"]);
  expect(proxyFor(new URL("https://a"), { HTTP_PROXY: "upper" })).toBeUndefined();
});

test("a proxy that is not HTTP is refused, without its password", () => {
  const env = { HTTPS_PROXY: "socks5://me:secret@proxy" };
  expect(() => proxyFor(new URL("https://a"), env)).toThrow('HTTPS_PROXY must be an HTTP URL, got "socks5://proxy"');
});
