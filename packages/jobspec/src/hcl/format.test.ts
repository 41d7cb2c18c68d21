import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { formatHcl } from "./format.ts";

test("formatting aligns indents and equals signs, and leaves heredocs, strings and comments unchanged", () => {
  const written = `job "web" {
type="service"
    priority =  50 # {

 meta = {
a= 1
 long_name = "}"
  }
      group "g" { count = 2 }
  template {
    data   = <<EOF
  a =   {{ env "X" }}
EOF
    destination="x"
  }
}


`;
  expect(formatHcl(written, "a")).toBe(`job "web" {
  type     = "service"
  priority = 50 # {

  meta = {
    a         = 1
    long_name = "}"
  }
  group "g" { count = 2 }
  template {
    data        = <<EOF
  a =   {{ env "X" }}
EOF
    destination = "x"
  }
}


`);
});

test("a formatted file stays unchanged", () => {
  const text = readFileSync(join(import.meta.dirname, "../../../../test/cli/files/web.nomad.hcl"), "utf8");
  expect(formatHcl(text, "a")).toBe(text);
  expect(formatHcl(formatHcl(text, "a"), "a")).toBe(text);
});
