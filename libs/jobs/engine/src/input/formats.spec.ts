import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { defineJob } from '../api/define-job';
import type { PlainJob, ReadingOptions } from '../api/job';
import { runLocal } from '../local/run-local';
import { builtInProgram } from '../programs/built-in-programs';
import { parseSettings } from '../settings/settings';
import type { BuiltInName } from '../attempt/orders';
import { type LocalJob, runLocally } from '../testing/local-engine';
import { readRecords, sample } from '../testing/read-records';
import { BLOCK_BYTES } from './block';

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');
/** 北京 and 上海 in GBK. */
const [BEIJING, SHANGHAI] = ['\xb1\xb1\xbe\xa9', '\xc9\xcf\xba\xa3'];

async function builtIn(
  name: BuiltInName,
  given: object,
  content: Buffer | string,
  run: Partial<LocalJob> = {},
): Promise<string> {
  const settings = parseSettings(JSON.stringify({ ...given, mapOnly: name === 'grep' }));
  const { parts } = await runLocally({
    program: builtInProgram(name, settings),
    settings,
    documents: { f: content },
    ...run,
  });
  return Buffer.concat(parts).toString();
}

describe('encodings', () => {
  it.each<[string, Buffer, string, ReadingOptions?]>([
    ['UTF-16LE with a mark', utf16('\ufeffa\r\n北京😀\r\n'), '北京😀'],
    ['UTF-16BE with a mark', utf16('\ufeffa\n北京\n').swap16(), '北京'],
    ['UTF-16 without a mark', utf16('a\n北京\n'), '北京', { encoding: 'utf-16le' }],
    ['GBK', bytes(`a\n${BEIJING}\n`), '北京', { encoding: 'gbk' }],
    ['GBK in gzip', gzipSync(bytes(`a\n${BEIJING}\n`)), '北京', { encoding: 'GB2312' }],
    ['Windows-1252', bytes('a\n\x80 \x93\xe9\x94'), '€ “é”', { encoding: 'windows-1252' }],
    ['a mark that contradicts the option', Buffer.from('\ufeffa\né\n'), 'é', { encoding: 'gbk' }],
    [
      'a damaged byte, if asked to replace it',
      bytes('a\nx\xb1'),
      'x\ufffd',
      { encoding: 'gbk', invalidUtf8: 'replace' },
    ],
  ])('a table is read in %s', async (_name, content, a, options = {}) => {
    expect(await readRecords('f.csv', content, options, { splitBytes: 3 })).toEqual([{ a }]);
  });

  it('a character may span two reads', async () => {
    const records = await readRecords('f.jsonl', bytes(`"${BEIJING.repeat(BLOCK_BYTES)}"\n1`), { encoding: 'gbk' });
    expect(records).toEqual(['北京'.repeat(BLOCK_BYTES), 1]);
  });

  it('a value of the store is decoded too', async () => {
    expect(await readRecords('k', bytes(`"${BEIJING}"`), { encoding: 'gbk' }, { from: 'store' })).toEqual(['北京']);
  });

  it.each<[string, Buffer, ReadingOptions?]>([
    ['the header of f.csv is not valid UTF-8; name its encoding', bytes(`${BEIJING}\nx\n`)],
    ['the record is not valid UTF-8; name its encoding', bytes('a\ncaf\xe9\n')],
    ['looks like UTF-16 without a byte order mark', utf16('a,b\n1,2\n')],
    ['or like UTF-32', bytes('\xff\xfe\0\0a\0\0\0\n\0\0\0b\0\0\0')],
    ['is not valid gbk', bytes('a\nx\xb1'), { encoding: 'gbk' }],
    ['input.encoding must be the name of an encoding', bytes('a'), { encoding: 'ansi' }],
  ])('a job fails with: %s', async (message, content, options = {}) => {
    await expect(readRecords('f.csv', content, options)).rejects.toThrow(message);
  });

  it('a built-in program replaces no bytes unless asked', async () => {
    const text = bytes(`${BEIJING} ${SHANGHAI} ${BEIJING}\n`);
    const refusal = 'at byte 0 of f is not valid UTF-8';
    await expect(builtIn('wordcount', {}, text)).rejects.toThrow(refusal);
    await expect(builtIn('index', {}, text, { from: 'store' })).rejects.toThrow(refusal);
    await expect(builtIn('grep', { pattern: '北京' }, text)).rejects.toThrow(refusal);
    await expect(builtIn('grep', { pattern: ' ', outputFormat: 'jsonl' }, text)).rejects.toThrow(refusal);
    expect(await builtIn('wordcount', { encoding: 'gbk' }, text, { splitBytes: 3 })).toBe('上海\t1\n北京\t2\n');
    expect(await builtIn('wordcount', { invalidUtf8: 'replace' }, bytes('a \xff b'))).toBe('a\t1\nb\t1\n');
    expect(await builtIn('grep', { pattern: '^b' }, bytes('\xff\nb\n'))).toBe('f:2\tb\n');
  });

  it('a program without defineJob may read the bytes of invalid text, but not the line', async () => {
    const reduce: PlainJob['reduce'] = (key, _values, emit) => emit(key, '');
    const input = [bytes('caf\xe9')];
    await expect(
      runLocal({ map: ({ line }, emit) => emit(line, 1), reduce } satisfies PlainJob, input),
    ).rejects.toThrow('not valid UTF-8');
    const { pairs } = await runLocal(
      { map: ({ bytes }, emit) => emit(bytes.length, 1), reduce } satisfies PlainJob,
      input,
    );
    expect(pairs).toEqual([['4', '']]);
  });

  it('runLocal takes strings and objects for a job that names an encoding and a table', async () => {
    const job = defineJob<object>({
      input: { files: 'in.csv', format: 'csv', encoding: 'gbk', columns: ['a'] },
      map: ({ data, emit }) => emit('k', data),
    });
    for (const input of [
      ['a,b', '北京,x'],
      [{ a: '北京', b: 'x' }],
      { 'f.csv': 'a\n北京' },
      { 'f.csv': bytes(`a\n${BEIJING}`) },
    ]) {
      expect((await runLocal(job, input)).pairs).toEqual([['k', '{"a":"北京"}']]);
    }
  });
});

describe('line ends', () => {
  it.each<Partial<LocalJob>>([{}, { splitBytes: 2 }, { from: 'store' }])(
    'CR ends the lines of a text without LF (%j)',
    async (run) => {
      expect(await builtIn('sort', {}, 'b\rc\ra\r', run)).toBe('a\nb\nc\n');
    },
  );

  it('CR is part of a line in a text with LF', async () => {
    expect(await builtIn('grep', { pattern: '%' }, '1%\r2%\nend\n')).toBe('f:0\t1%\r2%\n');
  });
});

describe('JSON', () => {
  const records = [{ a: 'x,]\\"' }, { a: [1, { b: 2 }] }];
  const lines = records.map((record) => JSON.stringify(record));
  const pretty = JSON.stringify(records, undefined, 2);

  it.each([
    ['an array over many lines', 'f.json', pretty],
    ['an array with a mark and CRLF', 'f.json', `\ufeff\r\n${pretty.replaceAll('\n', '\r\n')}\r\n`],
    ['an array on one line', 'f.json', `${JSON.stringify(records)}\n`],
    ['an array in a .jsonl file', 'f.jsonl', pretty],
    ['lines in a .json file', 'f.json', lines.join('\n')],
    ['objects over many lines', 'f.json', records.map((record) => JSON.stringify(record, undefined, 1)).join('\n')],
    ['lines of white space', 'f.ndjson', ` \n${lines.join('\n\t \r\n')}\n  `],
    ['CR line ends', 'f.jsonl', lines.join('\r')],
  ])('has the same records as %s', async (_name, file, text) => {
    for (const run of [{}, { splitBytes: 5 }]) expect(await readRecords(file, text, {}, run)).toEqual(records);
    expect(await readRecords(`${file}.gz`, gzipSync(text))).toEqual(records);
    expect(await readRecords('key', text, { format: 'json' }, { from: 'store' })).toEqual(records);
  });

  it('yields the elements of any array', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.oneof(fc.string(), fc.integer(), fc.array(fc.dictionary(fc.string(), fc.string())))),
        fc.nat(2),
        async (array, indent) => {
          const text = JSON.stringify(array, undefined, indent);
          expect(await readRecords('f.json', text)).toEqual(JSON.parse(text));
        },
      ),
      { numRuns: 50 },
    );
  });

  it('keeps lines that are arrays, and strings that span reads', async () => {
    expect(await readRecords('f.json', '[1,2]\n[3]\n')).toEqual([[1, 2], [3]]);
    const long = '"\\,'.repeat(BLOCK_BYTES);
    expect(await readRecords('f.json', JSON.stringify([long, 1]))).toEqual([long, 1]);
  });

  it.each([
    ['[\n1,\n2', 'the file ends inside an array'],
    ['[\n1\n]\n[\n2\n]', 'text follows the array'],
    ['[\n"a\n"]', 'a string runs into the next line'],
    ['[\n1\n2]', 'SyntaxError'],
  ])('refuses %j', async (text, message) => {
    await expect(readRecords('f.json', text)).rejects.toThrow(message);
  });
});

describe('first bytes', () => {
  const zstd = sample('rows.csv.zst');

  it('zstd is read across blocks and frames, whatever the name', async () => {
    const records = await readRecords('f.csv.zst', zstd, {}, { splitBytes: 100 });
    expect(records).toEqual(Array.from({ length: 30_000 }, (_, at) => ({ id: `${at % 100}`, city: `city ${at % 3}` })));
    expect(await builtIn('grep', { pattern: '^id' }, Buffer.concat([zstd, zstd]))).toBe(
      'f:0\tid,city\nf:297008\tid,city\n',
    );
  });

  it('zstd is verified by the checksum of each frame', async () => {
    // The program zstd wrote this frame. Its one block is not compressed, so a changed byte still decodes.
    const frame = Buffer.from('28b52ffd0458590000746f74616c20313233340a055e7093', 'hex');
    const skippable = bytes('\x5a\x2a\x4d\x18\x01\0\0\0x');
    expect(await builtIn('sort', {}, Buffer.concat([frame, skippable, frame]))).toBe('total 1234\ntotal 1234\n');
    const changed = bytes(frame.toString('latin1').replace('1234', '1235'));
    await expect(builtIn('sort', {}, Buffer.concat([frame, changed]))).rejects.toThrow(
      /cannot read f as zstd.*checksum/,
    );
  });

  it('gzip is read whatever the name', async () => {
    expect(await builtIn('sort', {}, gzipSync('b\na\n'), { splitBytes: 4 })).toBe('a\nb\n');
  });

  it.each([
    ['cannot read f as zstd', zstd.subarray(0, -9)],
    ['cannot read f as zstd', Buffer.concat([zstd, zstd.subarray(0, 2)])],
    ['cannot read f as zstd', Buffer.concat([zstd, bytes('a line that was appended\n')])],
    ['f needs a zstd dictionary', bytes('\x28\xb5\x2f\xfd\x21\x07\x01\x09\0\0a')],
    ['f has a zstd window above 128 MiB', Buffer.concat([bytes('\x28\xb5\x2f\xfd\x04\x90'), zstd])],
    ['f has a zstd window above 128 MiB', Buffer.concat([zstd, bytes('\x28\xb5\x2f\xfd\x04\x90')])],
    ['f is a ZIP archive or an Excel workbook', bytes('PK\x03\x04\x14\0')],
    ['f is compressed with bzip2', bytes('BZh91AY&SY')],
    ['f is compressed with xz', bytes('\xfd7zXZ\0')],
    ['f is a tar archive inside gzip', gzipSync(`${'a.log'.padEnd(257, '\0')}ustar\0`)],
    ['f is Parquet', sample('snappy.parquet')],
  ])('grep says: %s', async (message, content) => {
    await expect(builtIn('grep', { pattern: 'x' }, content)).rejects.toThrow(message);
  });

  it('text that begins like a signature is text, and a job may ask for raw bytes', async () => {
    for (const word of ['PAR1', 'ORC', 'BZh9', 'PK', 'GIF89a'])
      expect(await builtIn('sort', {}, `${word}\n`)).toBe(`${word}\n`);
    expect(await builtIn('sort', { encoding: 'utf-8' }, '%PDF-1.7\n')).toBe('%PDF-1.7\n');
  });
});

it('the first line of an export is no record', async () => {
  const heading = '{"$collection":{"format":4,"name":"notes"}}\n';
  const file = `${heading}{"id":1}\n{"id":2}\n`;
  const records = [{ id: 1 }, { id: 2 }];
  expect(await readRecords('notes.jsonl', file)).toEqual(records);
  expect(await readRecords('notes.jsonl', file, {}, { splitBytes: 7 })).toEqual(records);
  expect(await readRecords('notes.json.gz', gzipSync(file))).toEqual(records);
  expect(await readRecords('notes.jsonl', heading)).toEqual([]);
});
