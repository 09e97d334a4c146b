'use strict';
// Starts a bundled program. The build copies this file to NAME.js, beside NAME.bundle.js.
// Compiling a bundle takes a large part of a start, so the loader keeps V8's compiled code in a file.
// See docs/decisions/0008-plain-nx-and-esbuild.md.
const { accessSync, constants, readFileSync, writeFileSync } = require('node:fs');
const { wrap } = require('node:module');
const path = require('node:path');
const { cachedDataVersionTag } = require('node:v8');
const { Script } = require('node:vm');
const { crc32 } = require('node:zlib');

const BUNDLE = __filename.replace(/\.js$/, '.bundle.js');
/** Path of the V8 code cache file. The name contains a tag that changes with V8's version and flags. */
const CACHE = `${BUNDLE}.${cachedDataVersionTag()}.cache`;
/**
 * Delay before a running program saves its V8 code cache. V8 compiles each function on its first call, so waiting puts more functions into
 * the cache.
 */
const WARM_UP_MS = 2_000;
const CHECKSUM_BYTES = 4;
const BASE64 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';

function main() {
  const source = readFileSync(BUNDLE);
  const sourceChecksum = crc32(source);
  const cachedData = readCache(sourceChecksum);
  const script = new Script(wrap(source.toString()), { filename: BUNDLE, cachedData });
  if (cachedData === undefined || script.cachedDataRejected) {
    afterWarmUp(() => writeCache(script, sourceChecksum));
  }
  if (process.sourceMapsEnabled) mapStackTraces();
  // A program recognizes its own stack frames by `__filename`.
  script.runInThisContext()(exports, require, module, BUNDLE, __dirname);
}

/**
 * Returns the cached V8 code; undefined if the cache is missing, damaged or made for another bundle.
 * Verifies a checksum, because V8 itself compares only the length of the bundle.
 */
function readCache(sourceChecksum) {
  try {
    const file = readFileSync(CACHE);
    const code = file.subarray(CHECKSUM_BYTES);
    return file.readUInt32BE() === crc32(code, sourceChecksum) ? code : undefined;
  } catch {
    return undefined;
  }
}

function writeCache(script, sourceChecksum) {
  try {
    accessSync(__dirname, constants.W_OK);
    const code = script.createCachedData();
    const checksum = Buffer.alloc(CHECKSUM_BYTES);
    checksum.writeUInt32BE(crc32(code, sourceChecksum));
    // If several processes write at once, the checksum rejects a mixed file.
    writeFileSync(CACHE, Buffer.concat([checksum, code]), { mode: 0o644 });
  } catch {
    // The folder is read-only or full. The program works without a cache.
  }
}

/** Calls `action` once, either after `WARM_UP_MS` or on process exit, whichever comes first. */
function afterWarmUp(action) {
  process.once('exit', action);
  setTimeout(() => {
    process.off('exit', action);
    action();
  }, WARM_UP_MS).unref();
}

/** Makes stack traces name source files and lines. Node's own source maps do not cover a `Script`. */
function mapStackTraces() {
  const format = Error.prepareStackTrace;
  const position = new RegExp(`${BUNDLE.replaceAll(/\W/g, '\\$&')}:(\\d+):\\d+`, 'g');
  let originOf;
  Error.prepareStackTrace = (error, frames) => {
    const stack = format(error, frames);
    try {
      originOf ??= lineMap(JSON.parse(readFileSync(`${BUNDLE}.map`, 'utf8')));
    } catch {
      originOf = () => undefined; // The npm package has no source maps.
    }
    return stack.replaceAll(position, (text, line) => originOf(Number(line)) ?? text);
  };
}

/**
 * Returns a function that translates a line number of the bundle to `FILE:LINE` in the sources.
 * Source: ECMA-426, "Source map format". Keeps only the first segment of each line, which is much faster than Node's `SourceMap`.
 */
function lineMap({ sources, mappings }) {
  const digits = Int8Array.from({ length: 128 }, (_, code) => BASE64.indexOf(String.fromCharCode(code)));
  const origins = [];
  let [bundleLine, file, line, field, bits, shift] = [1, 0, 1, 0, 0, 0];
  for (let at = 0; at < mappings.length; at++) {
    const digit = digits[mappings.charCodeAt(at)];
    if (digit < 0) {
      // A comma ends a segment. A semicolon also ends a line.
      if (mappings[at] === ';') bundleLine++;
      field = 0;
      continue;
    }
    // A digit has five bits of a number. The sixth bit announces another digit.
    bits |= (digit & 31) << shift;
    shift += 5;
    if (digit & 32) continue;
    const delta = bits & 1 ? -(bits >> 1) : bits >> 1;
    // The fields of a segment are: bundle column, file, line, column, name.
    if (field === 1) file += delta;
    if (field === 2) line += delta;
    if (field === 3) origins[bundleLine] ??= { file, line };
    field++;
    bits = shift = 0;
  }
  return (number) => {
    const origin = origins[number];
    return origin && `${path.resolve(__dirname, sources[origin.file])}:${origin.line}`;
  };
}

main();
