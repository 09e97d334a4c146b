// @ts-check
// Options for the bundles that an application imports, and may bundle again with webpack or esbuild, as CommonJS or as an ES module.
import { isBuiltin } from 'node:module';
import { BANNER } from '../build/build.mjs';

const NAMESPACE = 'built-in';

/**
 * Loads Node's modules without `require`, which an ES module lacks.
 * @type {import('esbuild').Plugin}
 */
const builtInModules = {
  name: NAMESPACE,
  setup(build) {
    build.onResolve({ filter: /^[^.@]/ }, ({ path, namespace }) => {
      if (!isBuiltin(path)) return undefined;
      return namespace === NAMESPACE
        ? { path, external: true }
        : { path: path.replace(/^(node:)?/, 'node:'), namespace: NAMESPACE, sideEffects: false };
    });
    build.onLoad({ filter: /./, namespace: NAMESPACE }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule('${path}');`,
    }));
  },
};

/** Path of the running bundle. An ES module has no `__filename`, and is usually the main program. */
const OWN_FILE = 'typeof __filename === "string" ? __filename : process.argv[1] ?? process.cwd() + "/index.js"';

/** @type {import('esbuild').BuildOptions} */
export const EMBEDDABLE = {
  plugins: [builtInModules],
  banner: { js: `${BANNER} var ownFile = ${OWN_FILE};` },
  // webpack offers AMD's `define`. The wrapper of an inlined package would call it, and so replace the exports of the whole bundle.
  define: { define: 'undefined', __filename: 'ownFile' },
};
