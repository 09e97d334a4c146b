import { badInput } from '../attempt/failure';

const [NEWLINE, RETURN, TAB, SPACE, QUOTE, COMMA, BACKSLASH] = [0x0a, 0x0d, 0x09, 0x20, 0x22, 0x2c, 0x5c];
const [OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];

/** Arrangement of the records in a JSON document: one on each line, the elements of one array, or values over several lines. */
export type JsonShape = 'lines' | 'array' | 'values';

/** Returns the shape of a JSON document from its start. A document that is one array on one line has that array's elements as records. */
export function jsonShape(head: string, format: 'json' | 'jsonl'): JsonShape {
  const [, line = '', more] = /^\s*([^\r\n]*)\s*(\S)?/.exec(head)!;
  const spread = line.startsWith('[') ? 'array' : line.startsWith('{') ? 'values' : 'lines';
  // In JSON lines, any other unfinished line is a bad record, which the job may skip.
  if (format === 'jsonl') return /^[[{]\s*$/.test(line) && /^\s*[[{]\s*[\r\n]\s+\S/.test(head) ? spread : 'lines';
  return more !== undefined && isJson(line) ? 'lines' : spread;
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Turns a JSON array, or values over several lines, into JSON lines. Only white space and separators change, so all offsets stay. */
export class JsonFlattener {
  /** Depth at which records lie: 1 in an array, and otherwise 0. */
  private readonly recordDepth: number;
  private depth = 0;
  private inString = false;
  private escaped = false;
  private arrayEnded = false;

  constructor(
    private readonly name: string,
    shape: Exclude<JsonShape, 'lines'>,
    private offset: number,
  ) {
    this.recordDepth = shape === 'array' ? 1 : 0;
  }

  /** Returns the converted copy of the next piece. */
  convert(piece: Buffer): Buffer {
    const bytes = Buffer.from(piece);
    const { recordDepth } = this;
    let { depth, inString, escaped } = this;
    for (let at = 0; at < bytes.length; at++) {
      const byte = bytes[at];
      if (inString) {
        if (byte === NEWLINE) throw this.invalid(at, 'a string runs into the next line');
        inString = escaped || byte !== QUOTE;
        escaped = !escaped && byte === BACKSLASH;
      } else if (byte === NEWLINE || byte === RETURN) bytes[at] = depth === 0 ? NEWLINE : SPACE;
      else if (byte === SPACE || byte === TAB) continue;
      else if (this.arrayEnded)
        throw this.invalid(at, "text follows the array; if each line is a record, set input.format to 'jsonl'");
      else if (byte === QUOTE) inString = true;
      else if (byte === COMMA && depth === 1 && recordDepth === 1) bytes[at] = NEWLINE;
      else if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) {
        if (depth++ < recordDepth) bytes[at] = SPACE;
      } else if ((byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) && --depth < recordDepth) {
        if (depth < 0 || byte !== CLOSE_ARRAY) throw this.invalid(at, 'a bracket closes nothing');
        bytes[at] = NEWLINE;
        this.arrayEnded = true;
      }
    }
    Object.assign(this, { depth, inString, escaped, offset: this.offset + bytes.length });
    return bytes;
  }

  /** Fails the job if the document was cut off. */
  end(): void {
    if (this.depth > 0 || this.inString) throw this.invalid(0, 'the file ends inside an array or object');
  }

  private invalid(at: number, problem: string): Error {
    return badInput(`${this.name} is not valid JSON at byte ${this.offset + at}: ${problem}`);
  }
}
