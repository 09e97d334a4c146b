import { readFileSync } from 'node:fs';
import { isMap, isNode, LineCounter, parseDocument } from 'yaml';
import { decodeText } from '@synod/runtime';
import { UsageError } from './usage-error';

/** Maximum number of lines to test when locating a syntax error. Each test parses the file once. */
const SUSPECTS_MAX = 100;

/** Key of a configuration file, with its value and its place. */
export interface FileEntry {
  readonly key: string;
  readonly value: unknown;
  /** Place of the key, as `FILE:LINE`. */
  readonly place: string;
  /** Entries below the key; empty unless the value is a section. */
  readonly section: readonly FileEntry[];
}

/**
 * Reads a configuration file in YAML or JSON.
 * @throws {UsageError} if the file cannot be read or parsed; a syntax error names the file and the line
 */
export function readConfigFile(path: string): FileEntry[] {
  const lineCounter = new LineCounter();
  const text = contentOf(path);
  const document = parseDocument(text, { lineCounter, prettyErrors: false });
  const placeAt = (offset: number): string => `${path}:${lineCounter.linePos(offset).line}`;
  const [error] = document.errors;
  if (error !== undefined) {
    const problem =
      error.code === 'DUPLICATE_KEY'
        ? 'an earlier line has the same key; keep one'
        : `this line cannot be read (${error.message}); write one "key: value" on each line`;
    throw new UsageError(`${path}:${wrongLine(text, lineCounter.linePos(error.pos[0]).line)}: ${problem}`);
  }
  const entriesOf = (node: unknown): FileEntry[] =>
    (isMap(node) ? node.items : []).map(({ key, value }) => {
      const place = placeAt((isNode(key) ? key.range?.[0] : undefined) ?? 0);
      try {
        return {
          key: String(key),
          value: isNode(value) ? (value.toJS(document) as unknown) : null,
          place,
          section: entriesOf(value),
        };
      } catch (cause) {
        // YAML takes a value that begins with * for a reference.
        throw new UsageError(`${place}: this value cannot be read (${(cause as Error).message}); put it in quotes`);
      }
    });
  const { contents } = document;
  if (contents !== null && !isMap(contents)) {
    throw new UsageError(`${placeAt(contents.range[0])}: the configuration file contains no settings`);
  }
  return entriesOf(contents);
}

/**
 * Returns the number of the line that causes a syntax error. Picks the line closest to `reported` whose removal makes the text parse. The
 * parser often reports the wrong line: for example, it notices a missing quote only at the end of the file.
 */
function wrongLine(text: string, reported: number): number {
  const lines = text.split('\n');
  const nearest = lines.map((_, index) => index + 1).sort((a, b) => Math.abs(a - reported) - Math.abs(b - reported));
  const isCause = (line: number): boolean => parseDocument(lines.toSpliced(line - 1, 1).join('\n')).errors.length === 0;
  return nearest.slice(0, SUSPECTS_MAX).find(isCause) ?? reported;
}

function contentOf(path: string): string {
  try {
    return decodeText(readFileSync(path), 'it');
  } catch (error) {
    throw new UsageError(`the configuration file ${path} cannot be read: ${(error as Error).message}`);
  }
}
