import { expect, test } from "vitest";
import { declaredSecrets } from "./secrets.ts";

test.each<[string, string, string[]?]>([
  ["PGPASSWORD", "a"],
  ["RABBITMQ_DEFAULT_PASS", "a"],
  ["MYSQL_PWD", "a"],
  ["SECRET_KEY_BASE", "a"],
  ["Stripe__ApiKey", "/a+b="],
  ["DATABASE_URL", "postgres://shop:p%40ss@db/shop", ["p%40ss", "p@ss"]],
  ["REDIS_URL", "redis://:p@ss@cache", ["p@ss"]],
  ["SENTRY_DSN", "https://0123456789abcdef0123@sentry/1", ["0123456789abcdef0123"]],
  ["DB", "Host=db;Pwd=a;User=shop", ["a"]],
  ["JDBC", "jdbc:postgresql://db/shop?user=shop&password=a", ["a"]],
  ["CONFIG", String.raw`{"type": "account", "private_key": "a b\nc"}`, ["a b", "c"]],
  ["DATABASE_URL", "postgres://shop_owner@db:5432/shop", []],
  ["POSTGRES_PASSWORD_FILE", "a", []],
  ["TLS_KEY", "/certs/key.pem", []],
  ["TOKEN_URL", "http://auth/token", []],
  ["MYSQL_ALLOW_EMPTY_PASSWORD", "yes", []],
  ["PWD", "/srv/shop", []],
])("the secrets in %s=%s", (name, value, expected = [value]) => {
  const model = { services: { app: { environment: { [name]: value } } } };
  expect(new Set(declaredSecrets({ model }))).toEqual(new Set(expected));
});
