// @ts-check
// Turns the source map of a bundle into the table from which program-loader.cjs takes the source lines of stack traces.
// A program must not decode the map itself: grpc-js reads a stack trace for each failed call, so the first failure would block the event loop.

const BASE64 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';

/**
 * Returns the table of a source map. It begins with one line of JSON, the list of source files. Then each line of the bundle has two 32-bit
 * numbers in the machine's byte order: the index of its file, and its line there. Line 0 means that there is no source.
 * Source: ECMA-426, "Source map format". Keeps only the first segment of each line.
 * @param {{ sources: string[], mappings: string }} map
 */
export function lineTable({ sources, mappings }) {
  const digits = Int8Array.from({ length: 128 }, (_, code) => BASE64.indexOf(String.fromCharCode(code)));
  const rows = new Uint32Array(2 * mappings.split(';').length);
  let [row, file, line, field, bits, shift] = [0, 0, 1, 0, 0, 0];
  for (let at = 0; at < mappings.length; at++) {
    const digit = digits[mappings.charCodeAt(at)] ?? -1;
    if (digit < 0) {
      // A comma ends a segment. A semicolon also ends a line.
      if (mappings[at] === ';') row += 2;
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
    if (field === 3 && rows[row + 1] === 0) rows.set([file, line], row);
    field++;
    bits = shift = 0;
  }
  return Buffer.concat([Buffer.from(`${JSON.stringify(sources)}\n`), new Uint8Array(rows.buffer)]);
}
