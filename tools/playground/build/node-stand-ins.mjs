// Lets the services' code run in a browser. The simulated hosts do no real I/O, so they need very little of Node.
import path from 'node:path';

/** Modules that the simulated code calls. `browser/node` has a replacement for each. */
const REPLACED = /^node:(crypto|util|util\/types|zlib)$/;
/** Modules that do not work in a browser. Most become empty, because only the code for real sockets, files and passwords calls them. */
const NODE_ONLY =
  /^(node:.*|aws4|\.\/aws-providers|bcrypt|fs-native-extensions|hyparquet.*|hysnappy|@grpc\/(grpc-js|proto-loader))$/;

/** Plugin for esbuild. */
export const nodeStandIns = {
  name: 'node-stand-ins',
  setup(build) {
    build.onResolve({ filter: NODE_ONLY }, ({ path: name }) => ({
      path: name,
      namespace: 'stand-in',
      sideEffects: false,
    }));
    // A CommonJS module may lack imported names. That is needed for the imports of code that the bundle then drops.
    build.onLoad({ filter: /./, namespace: 'stand-in' }, ({ path: name }) => ({
      contents: `module.exports = ${exportsOf(name)};`,
      resolveDir: path.join(import.meta.dirname, '../browser/node'),
    }));
  },
};

function exportsOf(name) {
  // The table of errors needs the status codes of gRPC.
  if (name === '@grpc/grpc-js') return "{ status: require('@grpc/grpc-js/build/src/constants').Status }";
  return REPLACED.test(name) ? `require('./${name.slice('node:'.length).replace('/', '-')}')` : '{}';
}
