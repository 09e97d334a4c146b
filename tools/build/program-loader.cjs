'use strict';
// Starts a bundled program. The build copies this file to NAME.js, beside NAME.bundle.js. In the npm package, most programs
// have no bundle of their own, and share one.
// Compiling a bundle takes a large part of a start, so the loader keeps V8's compiled code in a file.
// See docs/internals/decisions/0008-plain-nx-and-esbuild.md.
const {
  accessSync,
  closeSync,
  constants,
  existsSync,
  fstatSync,
  openSync,
  readFileSync,
  readSync,
  writeFileSync,
} = require('node:fs');
const path = require('node:path');
const { cachedDataVersionTag } = require('node:v8');
const { Script } = require('node:vm');
const { crc32 } = require('node:zlib');

const OWN_BUNDLE = __filename.replace(/\.js$/, '.bundle.js');
const BUNDLE = existsSync(OWN_BUNDLE) ? OWN_BUNDLE : path.join(__dirname, '../shared.bundle.js');
/** Description of a first part of the bundle that is enough for some commands. Only the command line of the package has one. */
const FIRST_PART = __filename.replace(/\.js$/, '.part.json');
/**
 * First argument, if it names a command that will do its work. Each command has a cache of its own, because they run different code, and a
 * start takes longer with every function in the cache.
 */
const COMMAND = process.argv.some((word) => /^(-h|--help)$/.test(word))
  ? undefined
  : /^[a-z]+$/.exec(process.argv[2] ?? '')?.[0];
/** Number that changes with V8's version and flags. */
const TAG = cachedDataVersionTag();
/** Path of the V8 code cache file. */
const CACHE = `${OWN_BUNDLE}.${COMMAND ?? 'main'}.${TAG}.cache`;
/**
 * Delay before a running program saves its V8 code cache. V8 compiles each function on its first call, so waiting puts more functions into
 * the cache.
 */
const WARM_UP_MS = 2_000;
/** Room for the checksum before the code. V8 would copy code that does not begin at a multiple of 8. */
const HEADER_BYTES = 8;
/** Text around a bundle, which makes it a function of the variables of CommonJS. */
const PREFIX = '(function (exports, require, module, __filename, __dirname) { ';
const SUFFIX = '\n});';
/** Size of Node's pools for small buffers. One kept buffer holds its whole pool, and the nodes' budgets of memory allow for no more. */
const POOL_BYTES = 8_192;
/** Oldest Node.js that works, as in `engines` of package.json. npm only warns of an older one. */
const OLDEST_NODE = '26.15';

function main() {
  refuseOldNode();
  Buffer.poolSize = POOL_BYTES;
  const source = readWrapped(BUNDLE);
  const sourceChecksum = crc32(source);
  const cachedData = readCache(sourceChecksum);
  const script = new Script(source.toString('latin1'), { filename: BUNDLE, cachedData });
  if (cachedData === undefined || script.cachedDataRejected) {
    afterWarmUp(() => writeCache(script, sourceChecksum));
  }
  if (process.sourceMapsEnabled) mapStackTraces();
  // A program recognizes its own stack frames by `__filename`.
  script.runInThisContext()(exports, require, module, BUNDLE, __dirname);
}

/** Returns a bundle, which is ASCII, between `PREFIX` and `SUFFIX`. Joining strings would copy all its megabytes once more. */
function readWrapped(file) {
  const descriptor = openSync(file);
  const size = neededBytes(fstatSync(descriptor).size);
  const source = Buffer.allocUnsafeSlow(PREFIX.length + size + SUFFIX.length);
  const end = source.write(PREFIX) + size;
  for (let at = PREFIX.length, count = 0; at < end; at += count) {
    count = readSync(descriptor, source, at, end - at);
    if (count === 0) throw new Error(`${file} has changed during the start`);
  }
  closeSync(descriptor);
  source.write(SUFFIX, end);
  return source;
}

/** Returns the number of bytes of the bundle that the command needs. See tools/package/shared-bundle.mjs. */
function neededBytes(bundleSize) {
  if (!existsSync(FIRST_PART)) return bundleSize;
  const part = JSON.parse(readFileSync(FIRST_PART, 'utf8'));
  // In a patched bundle, the part may end elsewhere.
  return part.commands.includes(COMMAND) && part.bundleSize === bundleSize ? part.size : bundleSize;
}

function refuseOldNode() {
  const { node, bun, deno } = process.versions;
  const [major, minor] = node.split('.').map(Number);
  const [oldestMajor, oldestMinor] = OLDEST_NODE.split('.').map(Number);
  if ((major - oldestMajor || minor - oldestMinor) >= 0 || (bun ?? deno) !== undefined) return;
  process.stderr.write(`error: Synod needs Node.js ${OLDEST_NODE} or later, but ${process.execPath} is ${node}\n`);
  process.exit(1);
}

/**
 * Returns the cached V8 code; undefined if the cache is missing, damaged or made for another bundle.
 * Verifies a checksum, because V8 itself compares only the length of the bundle.
 */
function readCache(sourceChecksum) {
  try {
    const file = readFileSync(CACHE);
    const code = file.subarray(HEADER_BYTES);
    return file.readUInt32BE() === crc32(code, sourceChecksum) ? code : undefined;
  } catch {
    return undefined;
  }
}

function writeCache(script, sourceChecksum) {
  try {
    accessSync(__dirname, constants.W_OK);
    const code = script.createCachedData();
    const checksum = Buffer.alloc(HEADER_BYTES);
    checksum.writeUInt32BE(crc32(code, sourceChecksum));
    // If several processes write at once, the checksum rejects a mixed file.
    writeFileSync(CACHE, Buffer.concat([checksum, code]), { mode: 0o644 });
  } catch {
    // The folder is read-only or full. The program works without a cache.
  }
}

/**
 * Calls `action` once, either after `WARM_UP_MS` or on process exit, whichever comes first. A command that fails has not run its usual
 * code, and its name may be a typing error, so its exit does not count. Nor does a moment at which the program has changed
 * a flag of V8: the next start would reject that cache, and write it again.
 */
function afterWarmUp(action) {
  const hasFirstFlags = () => cachedDataVersionTag() === TAG;
  const atExit = (code) => {
    if ((code === 0 || COMMAND === undefined) && hasFirstFlags()) action();
  };
  process.once('exit', atExit);
  setTimeout(() => {
    if (!hasFirstFlags()) return;
    process.off('exit', atExit);
    action();
  }, WARM_UP_MS).unref();
}

/** Makes stack traces name source files and lines. Node's own source maps do not cover a `Script`. */
function mapStackTraces() {
  const format = Error.prepareStackTrace;
  const position = new RegExp(`${RegExp.escape(BUNDLE)}:(\\d+):\\d+`, 'g');
  let originOf;
  Error.prepareStackTrace = (error, frames) => {
    const stack = format(error, frames);
    try {
      originOf ??= originsIn(readFileSync(`${BUNDLE}.lines`));
    } catch {
      originOf = () => undefined; // The npm package has no line tables.
    }
    return stack.replaceAll(position, (text, line) => originOf(Number(line)) ?? text);
  };
}

/** Returns a function that translates a line number of the bundle to `FILE:LINE` in the sources. line-table.mjs describes the table. */
function originsIn(table) {
  const start = table.indexOf('\n') + 1;
  const sources = JSON.parse(table.toString('utf8', 0, start));
  // The copy aligns the numbers.
  const rows = new Uint32Array(new Uint8Array(table.subarray(start)).buffer);
  return (number) => {
    const [file, line] = rows.subarray(2 * (number - 1), 2 * number);
    return line > 0 ? `${path.resolve(__dirname, sources[file])}:${line}` : undefined;
  };
}

main();
