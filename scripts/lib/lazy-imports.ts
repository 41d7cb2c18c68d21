// A bundler plugin, for CommonJS output, that loads an imported module when one of its exports is first used. An `import`
// loads it at the start, and a command that hashes nothing would spend a tenth of its time on `node:crypto`.
//
// The module is replaced by one in CommonJS, whose exports the bundler reads where they are used. They cannot be listed,
// and there is no default export that could be called.
//
// To keep the start short, a module that commands load also makes no `Intl` object and no pattern of Unicode letters at
// its top level. The CLI does use `node:http`: a client on `node:net` would save up to a sixth of a command's time, but
// be a second implementation of HTTP.
import { isBuiltin } from "node:module";
import type { Plugin } from "rolldown";

export interface LazyImports {
  /** What is imported by these names gets a chunk of its own. The builtins of our packages are always lazy. */
  readonly modules: readonly string[];
  /** The files for which `modules` are lazy. An agent must have its code, since an upgrade can delete the chunk. */
  readonly importers: RegExp;
  /** Libraries whose builtins are lazy too. Others may list or patch a builtin's exports. */
  readonly builtinsOf: readonly string[];
}

const LAZY = "\0lazy:";
const ENTRY = "\0lazy-entry:";
/** Stands for a chunk's file, until that has a name. */
const CHUNK = "lazy-chunk:";

/** Each export is copied when first read, so only that read goes through the proxy. */
const LAZY_EXPORTS = `module.exports = (load) =>
  Object.create(new Proxy({}, { get: (_, key, exports) => Object.defineProperty(exports, key, { value: load()[key] })[key] }));`;

export function lazyImports({ modules, importers, builtinsOf }: LazyImports): Plugin {
  const files = new Map<string, string>();
  return {
    name: "lazy-imports",
    async resolveId(id, importer = "", { kind }) {
      if (id === LAZY || id.startsWith(ENTRY)) return id;
      if (id.startsWith(CHUNK)) return { id, external: true };
      const isOwnImport = kind === "import-statement" && !importer.includes("/node_modules/");
      if (isBuiltin(id)) {
        const isListed = builtinsOf.some((it) => importer.includes(`/node_modules/${it}/`));
        const isLazy = isOwnImport || (isListed && typeof process.getBuiltinModule(id) === "object");
        return isLazy ? `${LAZY}${id}` : { id, external: true, moduleSideEffects: false };
      }
      const isLazy = isOwnImport && modules.includes(id) && importers.test(importer);
      const found = isLazy && (await this.resolve(id, importer, { kind }));
      if (!found) return null;
      files.set(id, found.id);
      return `${LAZY}${id}`;
    },
    load(id) {
      if (id === LAZY) return { code: LAZY_EXPORTS, moduleSideEffects: false };
      if (id.startsWith(ENTRY)) return `export * as all from ${JSON.stringify(files.get(id.slice(ENTRY.length)))};`;
      if (!id.startsWith(LAZY)) return null;
      const name = id.slice(LAZY.length);
      const emit = () => this.emitFile({ type: "chunk", id: `${ENTRY}${name}`, name: name.replace(/.*\//, "") });
      const loaded = isBuiltin(name) ? `require("${name}")` : `require("${CHUNK}${emit()}").all`;
      return { code: `module.exports = require(${JSON.stringify(LAZY)})(() => ${loaded});`, moduleSideEffects: false };
    },
    renderChunk(code) {
      if (!code.includes(CHUNK)) return null;
      return code.replace(new RegExp(`"${CHUNK}([^"]+)"`, "g"), (_, chunk) => `"./${this.getFileName(chunk)}"`);
    },
  };
}
