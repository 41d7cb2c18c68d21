// Derives the type of a response's body from the method and the URL that a test gives to `request`.
import type { ByteStream, ResponseOf, Route } from "@steppe/api-client/public";

/** The body of a successful response. It is `unknown` unless the method and the path are known when compiling. */
export type BodyAt<Method extends string, Url extends string> =
  RouteOf<`${Method extends "POST" ? "PUT" : Method} ${PathOf<Url>}`> extends infer R extends Route
    ? [R] extends [never]
      ? unknown
      : Parsed<ResponseOf<R>>
    : never;

/** @internal */
type PathOf<Url> = Url extends `${infer Before}?${string}`
  ? PathOf<Before>
  : Url extends `${string}/v1/${infer Rest}`
    ? `/v1/${Rest}`
    : Url & string;

/** @internal */
type RouteOf<Line> = Line extends Route ? Line : WithId<Route, Line>;

/** Only a variable's ID is taken to have slashes. */
type WithId<R, Line> = R extends `${infer Start}{id}${infer End}`
  ? Line extends `${Start}${infer Id}${End}`
    ? Id extends `${string}/${string}`
      ? Start extends `${string}/var/`
        ? R
        : never
      : R
    : never
  : never;

/** @internal An error's body is text, so `body as string` must compile. */
type Parsed<Body> = [Body] extends [ByteStream | undefined] ? unknown : Rounded<Body> | (string & Rounded<Body>);

/** @internal `request` reads every integer as a number. */
type Rounded<T> = T extends bigint ? number : T extends object ? { [Key in keyof T]: Rounded<T[Key]> } : T;
