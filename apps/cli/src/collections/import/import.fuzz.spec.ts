import type { FileHandle } from 'node:fs/promises';
import { CSV_TOKENS, fuzz, JSON_TOKENS, ofKind } from '@synod/harness';
import { UsageError } from '@synod/service-kit';
import { formatHeading } from '../export-lines';
import type * as ReadFile from './testing/read-file';

// The real set allocates 64 MiB for each file, which takes ten times as long as the rest of a case.
jest.doMock('../../imports/seen-keys', () => ({
  SeenKeys: class {
    private readonly keys = new Set<string>();
    add(key: string): boolean {
      return this.keys.size < this.keys.add(key).size;
    }
  },
}));
const { readHandle } = jest.requireActual<typeof ReadFile>('./testing/read-file');

/** Contents of a file, and the flags of its import. */
type Sample = readonly [content: string, flags: string];

const CSV: Sample[] = [
  ['id,n,note\n1,5,"a, ""b""\nc"\n2,6,\n', ''],
  [
    '\ufeffid;n;at\r\n1;1,5;2030-01-31 12:00\r\n2;NULL;2030-02-01\r\n',
    '--types id:bigint,n:number,at:date --utc --decimal , --null NULL',
  ],
  ['id\tok\traw\tmore\na\ttrue\tAQI=\t[1,{"b":2.5}]\n', '--types ok:boolean,raw:bytes,more:json'],
];
const DECLARATION = formatHeading({
  name: 'things',
  declaration: { key: ['id'], indexes: [{ name: 'byN', fields: ['n'], unique: false }] },
});
const JSON_FILES: Sample[] = [
  [`${DECLARATION}{"id":{"$bigint":"1"},"n":2,"$expiresAt":{"$date":"2030-01-01T00:00:00.000Z"}}\n`, ''],
  ['[\n {"id": 1, "n": 9007199254740993},\n {"id": 2, "a": {"b": [1e3, "]"]}}\n]', ''],
  ['{"id":"1","n":"2.5","at":"2030-01-31T12:00:00Z"}\n', '--types id:bigint,n:number,at:date'],
  ['{"id":{"$oid":"0123456789abcdef01234567"},"n":{"$numberDecimal":"1.5"},"at":{"$date":{"$numberLong":"5"}}}\n', ''],
  ['{"id":1,"b":{"$binary":{"base64":"AQI=","subType":"00"}},"t":{"$timestamp":{"t":1,"i":2}}}\n', '--extended-json'],
];

function read(bytes: Buffer, flags: string): Promise<unknown> {
  const handle = {
    stat: async () => ({ size: bytes.length }),
    read: async (into: Uint8Array, at: number, length: number, offset: number) => ({
      bytesRead: bytes.copy(into, at, offset, offset + length),
    }),
  };
  return readHandle(handle as unknown as FileHandle, flags);
}

it.each([
  ['CSV', CSV, CSV_TOKENS],
  ['JSON', JSON_FILES, JSON_TOKENS],
])('a changed file of %s is imported or rejected', (_, files, tokens) =>
  fuzz({
    samples: files.map(([content]) => Buffer.from(content)),
    tokens,
    parse: (bytes, sample) => read(bytes, files[sample]![1]),
    isOwnError: (error) => ofKind('invalid-argument')(error) || error instanceof UsageError,
  }),
);
