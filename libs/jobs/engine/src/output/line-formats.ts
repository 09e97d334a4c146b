import { isUtf8 } from 'node:buffer';
import type { Format } from '../api/job';
import type { JobSettings } from '../settings/settings';
import { tableHeader } from './table/table-rows';

/** Layout of a pair in an output file. */
export interface LineFormat {
  /** First line of every file. */
  readonly header: string;
  /** Returns the pieces of a pair's line. */
  line(key: Buffer, value: Buffer): readonly Buffer[];
}

/** Function that returns the reason why a line cannot hold a pair, or undefined. */
type Refusal = (key: Buffer, value: Buffer) => string | undefined;

const TAB = Buffer.from('\t');
const NEWLINE = Buffer.from('\n');
const COMMA = Buffer.from(',');
const OBJECT_END = Buffer.from('}\n');
const REMEDY = "which a line of text cannot hold; escape it, or choose the output format 'jsonl' or 'csv'";

const PAIR_FORMATS: Readonly<Record<Format, LineFormat & { readonly refusal: Refusal }>> = {
  text: {
    header: '',
    refusal(key, value) {
      if (key.includes(0x09) || key.includes(0x0a)) return `an output key holds a tab or a newline, ${REMEDY}`;
      return value.includes(0x0a) ? `an output value holds a newline, ${REMEDY}` : undefined;
    },
    line: (key, value) => [key, TAB, value, NEWLINE],
  },
  jsonl: {
    header: '',
    refusal: (key) => (isUtf8(key) ? undefined : 'an output key is not valid UTF-8, which JSON requires'),
    // The value is already JSON, because only `emit` knows whether it was a string.
    line: (key, value) => [Buffer.from(`{"key":${JSON.stringify(key.toString())},"value":`), value, OBJECT_END],
  },
  csv: {
    header: 'key,value\n',
    refusal: () => undefined,
    line: (key, value) => [csvField(key), COMMA, csvField(value), NEWLINE],
  },
};

/** Returns the layout of a job's output files. The value of a table's pair is a finished row, and the key is left out. */
export function lineFormat({ outputFormat, outputTable }: JobSettings): LineFormat {
  if (outputTable === undefined && outputFormat !== 'parquet') return PAIR_FORMATS[outputFormat];
  return {
    header: tableHeader(outputFormat, outputTable ?? {}),
    line: (_key, row) => [row, NEWLINE],
  };
}

/** Returns the check for the pairs of a job's output files. The encoder of a table has checked its rows already. */
export function pairRefusal({ outputFormat, outputTable }: JobSettings): Refusal {
  return outputTable === undefined && outputFormat !== 'parquet' ? PAIR_FORMATS[outputFormat].refusal : () => undefined;
}

function csvField(bytes: Buffer): Buffer {
  // Latin-1 maps bytes to characters one to one, so all bytes survive.
  const text = bytes.toString('latin1');
  return /[",\r\n]/.test(text) ? Buffer.from(`"${text.replaceAll('"', '""')}"`, 'latin1') : bytes;
}
