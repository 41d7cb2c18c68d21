// biome-ignore-all lint/suspicious/noTemplateCurlyInString: a regexp group reference, not JavaScript's interpolation
import { type Functions, parseTemplate } from "@steppe/template";
import {
  formatGoTime,
  MATH_FUNCTIONS,
  TEXT_FUNCTIONS,
  timeFunctions,
  VALUE_FUNCTIONS,
} from "@steppe/template/functions";
import { sprigFunctions } from "@steppe/template/sprig";
import { expect, test } from "vitest";
import { type Interfaces, sockaddrFunction } from "./sockaddr.ts";

/** 2026-03-05 14:07:09.12 UTC. */
const wallNs = Date.UTC(2026, 2, 5, 14, 7, 9, 120) * 1e6;
const functions: Functions = {
  ...TEXT_FUNCTIONS,
  ...VALUE_FUNCTIONS,
  ...MATH_FUNCTIONS,
  ...timeFunctions(() => wallNs),
  ...sprigFunctions(() => wallNs),
};
const render = (source: string, data: Record<string, unknown> = {}) =>
  parseTemplate(`{{ ${source} }}`, { functions }).render(new Map(Object.entries(data)));

test.each([
  ['"a b" | base64Encode', "YSBi"],
  ['"YSBi" | base64Decode', "a b"],
  ['"a\\n\\nb" | indent 2', "  a\n\n  b"],
  ['"a,b" | split "," | join "-"', "a-b"],
  ['"k:v,l:w:x" | splitToMap "," ":"', "map[k:v l:w:x]"],
  ['"foo.bar" | regexReplaceAll "(o+).b" "${1}-B"', "foo-Bar"],
  ['"foobar" | regexMatch "^fo+b"', "true"],
  ['"xxaxx" | trim "x"', "a"],
  ['"a.service" | trimSuffix ".service" | toUpper', "A"],
  ['"hello wide world" | toTitle', "Hello Wide World"],
  ['sha256Hex "a"', "ca978112ca1bbdcafac231b39a23dc4da786eff8147c4e72b9807785afee48bb"],
  ['hmacSHA256Hex "message" "key"', "6e9ef29b75fffc5b7abae527d58fdadb2fe42e7219011976917343065f58ed4a"],
])("text functions render %s", (source, expected) => {
  expect(render(source)).toBe(expected);
});

test.each([
  ['(parseJSON "{\\"a\\":{\\"b\\":[1,2.5]}}").a.b', "[1 2.5]"],
  ['(parseYAML "a: 1\\nb: [x, y]").b', "[x true]"],
  ['parseJSON "{\\"b\\":\\"<1>\\",\\"a\\":null}" | toJSON', '{"a":null,"b":"\\u003c1\\u003e"}'],
  ['parseJSON "{\\"b\\":1,\\"a\\":[2]}" | toYAML', "a:\n- 2\nb: 1"],
  ['explodeMap (parseJSON "{\\"a/b\\":\\"1\\",\\"a/c\\":\\"2\\"}")', "map[a:map[b:1 c:2]]"],
  ['if (split "," "a,b" | contains "b") }}yes{{ end', "yes"],
  ["range loop 2 4 }}{{ . }};{{ end", "2;3;"],
  ['parseInt "7" | add 3 | subtract 2 | multiply 5 | divide 4 | modulo 6', "4"],
  ['parseFloat "1.5" | add 1', "2.5"],
  ["timestamp", "2026-03-05T14:07:09Z"],
  ['timestamp "unix"', "1772719629"],
])("value functions render %s", (source, expected) => {
  expect(render(source)).toBe(expected);
});

test.each([
  ['"" | sprig_default "x"', "x"],
  ['sprig_dict "a" 1 "b" "two" | sprig_toJson', '{"a":1,"b":"two"}'],
  ["sprig_list 1 2 3 | sprig_last", "3"],
  ['"a b" | sprig_quote', '"a b"'],
  ['"a\\nb" | sprig_nindent 2', "\n  a\n  b"],
  ['sprig_ternary "yes" "no" (eq 1 1)', "yes"],
  ['"XMLHttpRequest id" | sprig_snakecase', "xml_http_request_id"],
  ['sprig_now | sprig_date "2006-01-02"', "2026-03-05"],
  ['sprig_list "b" "a" "b" | sprig_uniq | sprig_sortAlpha | sprig_join ","', "a,b"],
])("sprig functions render %s", (source, expected) => {
  expect(render(source)).toBe(expected);
});

test.each([
  ["Mon, 02 Jan 2006 15:04:05 MST", "Thu, 05 Mar 2026 14:07:09 UTC"],
  ["Monday _2 January 06 3:04PM -0700", "Thursday  5 March 26 2:07PM +0000"],
  ["2006-01-02T15:04:05.000Z07:00 .999", "2026-03-05T14:07:09.120Z .12"],
])("a time is formatted with the Go layout %s", (layout, expected) => {
  expect(formatGoTime(layout, wallNs)).toBe(expected);
});

test.each([
  ['"x" | parseInt', "expected an integer"],
  ["1 | divide 0", "division by zero"],
  ['"%%" | base64Decode', "illegal base64 data"],
  ['regexMatch "(" "a"', "missing closing )"],
  [".nothing | toUpper", "expected string"],
])("%s fails to render, with the reason", (source, expected) => {
  expect(() => render(source)).toThrow(expected);
});

const info = (address: string, cidr: string, family: "IPv4" | "IPv6" = "IPv4") =>
  ({ address, cidr, family, internal: address === "127.0.0.1", mac: "00:00:00:00:00:01", netmask: "" }) as never;
const interfaces: Interfaces = {
  lo: [info("127.0.0.1", "127.0.0.1/8")],
  eth0: [info("192.168.50.7", "192.168.50.7/24"), info("fe80::1", "fe80::1/64", "IPv6")],
  eth1: [info("10.1.2.3", "10.1.2.3/16"), info("93.184.216.34", "93.184.216.34/24")],
};

test.each([
  ["GetPrivateIP", "10.1.2.3"],
  ["GetPublicIP", "93.184.216.34"],
  ['GetInterfaceIP "eth0"', "192.168.50.7"],
  ['GetPrivateInterfaces | include "network" "192.168.50.0/24" | attr "name"', "eth0"],
  [
    'GetAllInterfaces | include "type" "IPv4" | exclude "flags" "loopback" | sort "-address" | join "address" ","',
    "192.168.50.7,93.184.216.34,10.1.2.3",
  ],
  [
    'with $ifAddrs := GetDefaultInterfaces | include "type" "IPv4" | limit 1 -}}{{- range $ifAddrs -}}{{ attr "address" . }}{{ end }}{{ end ',
    "10.1.2.3",
  ],
  ['GetInterfaceIP "none"', ""],
])("sockaddr evaluates %s", (source, expected) => {
  const { sockaddr } = sockaddrFunction(
    () => interfaces,
    () => "eth1",
  );
  expect(sockaddr?.(source)).toBe(expected);
});
