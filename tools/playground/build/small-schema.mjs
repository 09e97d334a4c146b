// @ts-check
// Keeps the download small. The schema of protos/ is one text, so the bundler cannot drop the parts that no chapter uses.
import { readFile } from 'node:fs/promises';

/** @typedef {{ nested: Record<string, Package | undefined> }} Package */

/** Packages of the services that no chapter starts. The chapters on MapReduce pass plain objects. */
const UNUSED_PACKAGES = ['grpc.reflection', 'synod.mapreduce', 'synod.store', 'synod.trace'];
/** Options for the code generators of other languages. */
const FOREIGN_OPTION = /^(go|java|csharp|objc)_/;

/** @type {import('esbuild').Plugin} */
export const smallSchema = {
  name: 'small-schema',
  setup(build) {
    build.onLoad({ filter: /messages.src.gen.schema\.ts$/ }, async ({ path: file }) => ({
      contents: (await readFile(file, 'utf8')).replace(/(?<=SCHEMA_JSON = )".*"/, (literal) =>
        JSON.stringify(pruned(String(JSON.parse(literal)))),
      ),
      loader: 'ts',
    }));
  },
};

/** @param {string} json schema in the form of protobufjs */
function pruned(json) {
  /** @type {unknown} */
  const schema = JSON.parse(json, (key, /** @type {unknown} */ value) =>
    FOREIGN_OPTION.test(key) ? undefined : value,
  );
  for (const [outer = '', inner = ''] of UNUSED_PACKAGES.map((name) => name.split('.'))) {
    const nested = /** @type {Package} */ (schema).nested[outer]?.nested ?? {};
    if (!(inner in nested)) throw new Error(`the schema has no package ${outer}.${inner}`);
    nested[inner] = undefined;
  }
  return JSON.stringify(schema);
}
