/** Name of a file in the default output of a job. */
const PART_FILE = /(^|\/)part-\d{5}(\.gz)?$/;

/**
 * Returns the pair in a line that an earlier job wrote as `key<TAB>value`. Returns undefined for any other line. The value is text, because
 * the line does not tell whether the job emitted a string or JSON data.
 */
export function pairIn(line: string, document: string): { key: string; value: string } | undefined {
  const tab = line.indexOf('\t');
  // Other systems give files of JSON lines the same names.
  if (tab < 0 || !PART_FILE.test(document) || isJsonObject(line)) return undefined;
  return { key: line.slice(0, tab), value: line.slice(tab + 1) };
}

function isJsonObject(line: string): boolean {
  if (!line.startsWith('{') || !line.endsWith('}')) return false;
  try {
    JSON.parse(line);
    return true;
  } catch {
    return false;
  }
}
