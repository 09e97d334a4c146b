import { Readable } from 'node:stream';
import * as fc from 'fast-check';
import { readKeyFile } from './key-file';
import { type Encoding, formatKeyLine, type KeyLine } from './key-line';

async function read(file: string | Buffer, encoding?: Encoding, chunkBytes = 7): Promise<KeyLine[]> {
  const bytes = Buffer.from(file);
  const chunks = Array.from({ length: Math.ceil(bytes.length / chunkBytes) }, (_, index) =>
    bytes.subarray(index * chunkBytes, (index + 1) * chunkBytes),
  );
  const lines: KeyLine[] = [];
  for await (const { key, value, expiresAt } of readKeyFile(Readable.from(chunks), encoding))
    lines.push({ key, value, expiresAt });
  return lines;
}

const GOOD = '{"key":"a/1","value":"茶\u2028"}';
const line = (key: string, value: string, expiresAt?: Date): KeyLine => ({
  key: Buffer.from(key),
  value: Buffer.from(value),
  expiresAt,
});

it('a key of a collection is refused with its line', async () => {
  await expect(read(`${GOOD}\n{"key":"\\u0000synod/c/x","value":"1"}`)).rejects.toThrow('line 2: key is reserved');
});

it('an export of any bytes is read as it was written', async () => {
  const bytes = fc
    .oneof(
      fc.uint8Array({ minLength: 1 }),
      fc.string({ unit: 'binary', minLength: 1 }),
      fc.base64String({ minLength: 4 }),
    )
    .map((each) => Buffer.from(each));
  const time = fc.option(
    fc.integer({ min: 1, max: 4e12 }).map((ms) => new Date(ms)),
    { nil: undefined },
  );
  const lines = fc.array(fc.record({ key: bytes, value: bytes, expiresAt: time }), { maxLength: 3 });
  await fc.assert(fc.property(lines, async (all) => expect(await read(all.map(formatKeyLine).join(''))).toEqual(all)));
});

it.each<[string, string | Buffer]>([
  ['CRLF, blank lines and a byte order mark', `\uFEFF${GOOD}\r\n\r\n  ${GOOD}\r\n`],
  ['CR', `${GOOD}\r${GOOD}`],
  ['UTF-16LE', Buffer.from(`\uFEFF${GOOD}\r\n${GOOD}`, 'utf16le')],
  ['UTF-16BE', Buffer.from(`\uFEFF${GOOD}\n${GOOD}`, 'utf16le').swap16()],
])('a file with %s is read', async (_name, file) => {
  expect(await read(file)).toEqual([line('a/1', '茶\u2028'), line('a/1', '茶\u2028')]);
});

it('a deadline may have any zone', async () => {
  const file =
    '{"key":"a","value":"","expiresAt":"2030-01-01 08:00:00+08:00"}\n{"key":"b","value":"","expiresAt":null}';
  expect(await read(file)).toEqual([line('a', '', new Date('2030-01-01T00:00:00Z')), line('b', '')]);
});

it.each<[string | Buffer, string]>([
  ['{"key":"a","val', 'not complete JSON'],
  ['[{"key":"a","value":"1"}]', 'a JSON array'],
  ['# keys', '"# keys" is no object'],
  ['{"key":"a","value":"1"},', 'ends with a comma'],
  ['{"key":"a"}', 'value is missing'],
  ['{"key":"a","value":12345678901234567890}', 'value is not a string'],
  ['{"key":"","value":"1"}', 'key is empty'],
  ['{"key":"a","value":"1","ttl":5}', 'no field "ttl"'],
  ['{"key":"a","value":"1","key":"b"}', 'occurs twice'],
  ['{"key":"a","value":"\\ud800"}', 'surrogate'],
  ['{"key":"YQ==","value":"a b!","encoding":"base64"}', 'value is not base64'],
  ['{"key":"61","value":"61","encoding":"hex"}', 'encoding is "hex"'],
  ['{"key":"a","value":"1","expiresAt":"2030-01-01T00:00:00"}', 'with its zone'],
  ['{"key":"a","value":"1","expiresAt":"2030-02-30T00:00:00Z"}', 'with its zone'],
  ['{"key":"a","value":"1","expiresAt":1900000000}', 'with its zone'],
  ['{"key":"a","value":"1","expiresAt":"9999-12-31T00:00:00Z"}', '100 years'],
  [Buffer.from('{"key":"a","value":"café"}', 'latin1'), 'not UTF-8'],
])('the line %s is refused with its number', async (bad, message) => {
  const file = Buffer.concat([Buffer.from(`${GOOD}\r\n\r\n`), Buffer.from(bad)]);
  await expect(read(file)).rejects.toThrow(new RegExp(`^line 3: .*${message}`));
});

it('the largest value is read, even if JSON escapes every byte, and an endless line is not', async () => {
  const largest = line('a', '\0'.repeat(1 << 20));
  expect((await read(formatKeyLine(largest), undefined, 1 << 16))[0]?.value.equals(largest.value)).toBe(true);
  await expect(read('x'.repeat(9 << 20), undefined, 1 << 16)).rejects.toThrow('line 1: the line has more than');
});

it('the output of "kv scan --json" is not taken for text', async () => {
  const file = '{"key":"YS8x","value":"dGVh"}\n';
  await expect(read(file)).rejects.toThrow('--encoding base64');
  expect(await read(file, 'base64')).toEqual([line('a/1', 'tea')]);
  expect(await read(file, 'utf8')).toEqual([line('YS8x', 'dGVh')]);
  expect(await read('{"key":"name","value":"Anna"}')).toEqual([line('name', 'Anna')]);
});
