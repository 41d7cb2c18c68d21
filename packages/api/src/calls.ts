// The `call` argument of a handler: helpers that read and write according to the request's options.

import type { Call, CallerAccess, Clock } from "@steppe/model";
import { type Command, type Outcome, type QueryMeta, QueryOptions, type WriteOptions } from "@steppe/proto";
import {
  type Found,
  foundIn,
  type HeapGuard,
  inNamespace,
  LIVENESS,
  namespaceOf,
  type WatchedNodes,
  type WatchKey,
  type Writer,
} from "@steppe/server";
import type { StateView, TableName } from "@steppe/state";
import type { GuardedReader } from "./guarded-reader.ts";
import { FoundOnce } from "./lists/found-once.ts";
import { createPager, type Page, type Pager, type Paging } from "./lists/paging.ts";
import { perView } from "./lists/per-view.ts";
import type { ApiRequest, RowOf, RowsField } from "./messages.ts";

const NO_QUERY = QueryOptions.create();

export class ReadCall implements Call {
  readonly access: CallerAccess | undefined;
  /** The request's query options, or the defaults if it has none. */
  readonly query: QueryOptions;
  readonly namespace: string;
  protected readonly reader: GuardedReader;
  readonly #call: Call;

  constructor(reader: GuardedReader, request: ApiRequest, call: Call, access: CallerAccess | undefined) {
    this.access = access;
    this.query = request.Query ?? NO_QUERY;
    this.namespace = namespaceOf(request.Query ?? request.Write);
    this.reader = reader;
    this.#call = call;
  }

  /** A getter, because an HTTP request creates its signal lazily. */
  get signal(): AbortSignal {
    return this.#call.signal;
  }

  get timeoutMs(): number {
    return this.#call.timeoutMs;
  }

  get span(): Call["span"] {
    return this.#call.span;
  }

  get clock(): Clock {
    return this.reader.clock;
  }

  get heap(): HeapGuard | undefined {
    return this.reader.heap;
  }

  /** This replica's current state, which may lag behind the log. */
  get view(): StateView {
    return this.reader.view;
  }

  /** Whether the caller has any of the capabilities. Always true without access control. */
  allows(scope: string, name: string, ...anyOf: readonly string[]): boolean {
    return this.access?.allows(scope, name, ...anyOf) ?? true;
  }

  /** A predicate for the query's namespace and ID prefix. `*` matches namespaces where the caller has `capability`. */
  isAsked(capability: string): (object: { readonly Namespace: string; readonly ID: string }) => boolean {
    const wanted = inNamespace({ Namespace: this.namespace }, this, capability);
    return ({ Namespace, ID }) => wanted(Namespace) && ID.startsWith(this.query.Prefix);
  }

  /** Runs `find` on state as fresh as the query requires. A blocking query waits for a change of `key`. */
  async read<T extends object>(
    key: WatchKey | readonly WatchKey[],
    find: (view: StateView) => Found<T>,
  ): Promise<T & WithMeta> {
    const { value, meta } = await this.reader.read(this.query, this, key, find);
    return { ...value, Meta: meta };
  }

  /** Like `read`, but a blocking query wakes on any change of the tables. */
  readTables<T extends object>(tables: readonly TableName[], find: (view: StateView) => T): Promise<T & WithMeta> {
    const keys = tables.map((id) => ({ kind: "table", id }) as const);
    return this.read(keys, (view) => foundIn(view, tables, find(view)));
  }

  /** Waits until this replica has every write that any server of the region has acknowledged. */
  async catchUp(): Promise<void> {
    await this.reader.read(undefined, this, [], (view) => foundIn(view, [], undefined));
  }
}

interface WithMeta {
  Meta: QueryMeta;
}

export type ListResponse<Response> = Pick<Response, RowsField<Response>> & WithMeta;

interface DeclaredList<Response> {
  readonly name: string;
  readonly rows: RowsField<Response>;
  readonly paging: Paging<RowOf<Response>> | false;
}

export class ListCall<Response> extends ReadCall {
  readonly #method: DeclaredList<Response>;
  readonly #request: ApiRequest;

  constructor(method: DeclaredList<Response>, ...rest: ConstructorParameters<typeof ReadCall>) {
    super(...rest);
    this.#method = method;
    this.#request = rest[1];
  }

  /**
   * Like `read`, with a `page` function that filters, sorts and paginates as the method declares. Identical requests on
   * the same state share one result, so `find` may depend only on the state, the request and the caller's permissions.
   * If `tables` lists all the tables that `find` reads, the result is reused until one of them changes. Pass `nodes` if
   * `find` also depends on node liveness.
   */
  async list(
    key: WatchKey,
    find: (view: StateView, page: Pager) => Found<Page<RowOf<Response>>>,
    tables?: readonly TableName[],
    nodes?: WatchedNodes,
  ): Promise<ListResponse<Response>> {
    const { name, rows, paging } = this.#method;
    const page = createPager(this.query, paging, this.view, this.heap);
    const results = resultsByMethod(this.view).get(name) ?? new FoundOnce();
    resultsByMethod(this.view).set(name, results);
    const shared = results.of({ ...this.#request, Query: this.query }, this, (view) => find(view, page), tables, nodes);
    const { value, meta } = await this.reader.read(this.query, this, nodes ? [key, LIVENESS] : key, shared);
    const listed = { [rows]: value.items } as Pick<Response, RowsField<Response>>;
    return { ...listed, Meta: { ...meta, NextToken: value.next } };
  }

  /** Like `list`, but a blocking query wakes on any change of the table. */
  listTable(
    id: TableName,
    find: (view: StateView, page: Pager) => Page<RowOf<Response>>,
  ): Promise<ListResponse<Response>> {
    return this.list({ kind: "table", id }, (view, page) => foundIn(view, [id], find(view, page)));
  }
}

const resultsByMethod = perView(() => new Map<string, FoundOnce>());

type CommandKind = NonNullable<Command["Kind"]>;

export class WriteCall extends ReadCall {
  readonly #writer: Writer;
  readonly options: WriteOptions | undefined;

  constructor(writer: Writer, ...rest: ConstructorParameters<typeof ReadCall>) {
    super(...rest);
    this.#writer = writer;
    this.options = rest[1].Write;
  }

  /** The caller's accessor ID, stored with a change. Empty without a token. */
  get author(): string {
    return this.access?.accessorId ?? "";
  }

  /**
   * Proposes a command under the request's ID, and throws if the state machine rejects it. Most handlers return the
   * outcome as their response. An outcome has extra fields, so an HTTP reply must select the fields to show.
   */
  write<Name extends CommandKind["$case"]>(
    $case: Name,
    value: Extract<CommandKind, { $case: Name }>["value"],
    options = this.options,
  ): Promise<Outcome> {
    return this.#writer.write(options, this, { $case, value } as CommandKind);
  }
}
