import { truncateSync, writeFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { localFiles } from '@synod/files';
import { LINE_SEPARATORS } from '@synod/mapreduce';
import type { Source } from '@synod/files';
import { defineJob } from '../api/define-job';
import { splitStarts } from '../files/file-cuts';
import { describeJob } from '../settings/definition';
import { inTemporaryFolder } from '../local/local-tasks';
import { DEFAULT_SETTINGS } from '../settings/settings';
import { runJob } from '../testing/local-engine';
import { BLOCK_BYTES } from './block';
import { certainRowEnd, csvFields, CsvScanner, lastRowEnd } from './csv';
import { Manifests } from '../manifest/manifests';
import { FileInput } from './file-input';
import { streamRecords } from './stream-records';

const values = defineJob({ map: ({ id, value, emit }) => emit(id, JSON.stringify(value)) });
const parsed = defineJob<object>({ map: ({ id, data, emit }) => emit(id, data) });

function inputFailure(message: string): object {
  return { failure: { kind: 'input', message: expect.stringContaining(message) as string } };
}

describe('text input', () => {
  it.each([1, 2, 5, 99])('has the same records and ids when split every %i bytes', async (splitBytes) => {
    const documents = { a: '\ufeffé\r\n\n😀\0\n\ufeffz', empty: '', mark: '\ufeff' };
    const { text, counters } = await runJob(values, documents, { splitBytes });
    expect(text).toBe('a:3\t"é"\na:7\t""\na:8\t"😀\\u0000"\na:14\t"\ufeffz"\n');
    expect(counters).toMatchObject({ 'map-input-records': 4, 'map-input-bytes': 21 });
  });

  it('fails on invalid UTF-8, unless the job reads bytes or asks for replacement', async () => {
    const documents = { a: Buffer.concat([Buffer.from('\ufffd\n'), Buffer.of(0xff)]) };
    await expect(runJob(values, documents)).rejects.toThrow('at byte 4 of a: TypeError: the record is not valid UTF-8');
    const replacing = { ...values, input: { files: 'a', invalidUtf8: 'replace' } };
    expect((await runJob(replacing, documents)).text).toContain('a:4\t"\ufffd"');
    const binary = defineJob({ map: ({ bytes, emit }) => emit(bytes, 1), reduce: 'count' });
    expect((await runJob(binary, documents)).parts[0]?.toString('latin1')).toContain('\xff\t1\n');
  });

  it('refuses a line of a gigabyte and names the limit in the range where the line starts', async () => {
    await inTemporaryFolder(async (folder) => {
      writeFileSync(`${folder}/giant`, '');
      truncateSync(`${folder}/giant`, 2 ** 30);
      const firstBlock = (start: number) => {
        const range = { document: Buffer.from('/giant'), start, end: start + 10 };
        return new FileInput(
          localFiles,
          new Manifests(localFiles),
          Buffer.from(folder),
          range,
          LINE_SEPARATORS,
          DEFAULT_SETTINGS,
        )
          .blocks()
          .next();
      };
      await expect(firstBlock(0)).rejects.toMatchObject(
        inputFailure('giant: the record at byte 0 is longer than 134217728'),
      );
      expect(await firstBlock(10)).toMatchObject({ done: true });
    });
  });

  it('reports a missing file as a failure of the path', async () => {
    const ranges = [{ document: Buffer.from('gone'), start: 0, end: 99 }];
    await expect(runJob(values, { a: 'x' }, { ranges })).rejects.toMatchObject({
      failure: { kind: 'path', message: expect.stringContaining('cannot read gone: ENOENT') as string },
    });
  });

  it.each([
    ['a', 'a became shorter'],
    ['a.csv', 'a.csv became shorter'],
  ])('fails the job if the planned bytes of the file %s are missing', async (name, message) => {
    const ranges = [{ document: Buffer.from(name), start: 0, end: 99 }];
    await expect(runJob(values, { a: 'x\n', 'a.csv': 'x\n' }, { ranges })).rejects.toMatchObject(inputFailure(message));
  });
});

describe('gzip input', () => {
  it('equals the plain input, across blocks and members', async () => {
    const text = `a\n${'é'.repeat(2 * BLOCK_BYTES)}\nb\nc`;
    const packed = Buffer.concat([gzipSync(text.slice(0, 50)), gzipSync(text.slice(50))]);
    const unpacked = await runJob(values, { 'f.gz': packed });
    expect(unpacked.text.replaceAll('.gz', '')).toBe((await runJob(values, { f: text })).text);
  });

  it.each([
    ['cut.gz', gzipSync('a\nb\n').subarray(0, -3), 'cannot read cut.gz as gzip: unexpected end'],
    ['plain.gz', 'just text', 'cannot read plain.gz as gzip'],
  ])('refuses the file %s', async (name, bytes, message) => {
    await expect(runJob(values, { [name]: bytes })).rejects.toMatchObject(inputFailure(message));
  });

  it('refuses a record above the limit', async () => {
    const gigabyte = Array.from<Buffer>({ length: 1024 }).fill(Buffer.alloc(2 ** 20));
    await expect(streamRecords(gigabyte, 0, () => 0).next()).rejects.toThrow('longer than 134217728 bytes');
  });
});

describe('CSV input', () => {
  const csv = '\ufeff"a\nb",c\r\n"x,""y""\nz",5" disk\r\n\n,d\n';
  const rows = 'f.csv:12\t{"a\\nb":"x,\\"y\\"\\nz","c":"5\\" disk"}\nf.csv:34\t{"a\\nb":"","c":"d"}\n';

  it('gives every range the column names of the file', async () => {
    const cuts = [0, 12, 33, 37];
    const ranges = cuts.slice(1).map((end, at) => ({ document: Buffer.from('f.csv'), start: cuts[at]!, end }));
    expect((await runJob(parsed, { 'f.csv': csv }, { ranges })).text).toBe(rows);
    expect((await runJob(parsed, { 'f.csv.gz': gzipSync(csv) })).text).toBe(rows.replaceAll('csv', 'csv.gz'));
  });

  it('keeps a quoted field together across blocks', async () => {
    const lengths = defineJob<{ b: string }>({
      input: { files: 'f', format: 'csv', delimiter: ';' },
      map: ({ data, emit }) => emit('b', data.b.length),
    });
    const { text } = await runJob(lengths, { f: `a;b\n1;"${'\n'.repeat(3 * BLOCK_BYTES)}"\n2;x` });
    expect(text).toBe(`b\t${3 * BLOCK_BYTES}\nb\t1\n`);
  });

  it.each(['3,z\n', '3,"z"\n'])('never skips the good rows between an unclosed quote and %j', async (last) => {
    await expect(runJob({ ...parsed, onError: 'skip' }, { 'f.csv': `a,b\n1,"x\n2,y\n${last}` })).rejects.toMatchObject(
      inputFailure('byte 4 of f.csv runs into the next lines'),
    );
  });

  it('reads back any fields, wherever the stream is cut', async () => {
    const field = fc.string({ unit: fc.constantFrom('a', '"', ',', '\n') });
    await fc.assert(
      fc.property(fc.array(field, { minLength: 1 }), fc.nat(), (fields, cut) => {
        const row = fields.map((text) => (/^"|[,\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text)).join(',');
        const at = cut % (row.length + 1);
        const dialect = { delimiter: ',', quotes: 'doubled', trim: false } as const;
        expect(lastRowEnd(Buffer.from(`first\n${row.slice(0, at)}`), dialect)).toBe('first\n'.length);
        expect(lastRowEnd(Buffer.from(`${row}\nnext`), dialect)).toBe(row.length + 1);
        expect(csvFields(row, dialect)).toEqual(fields);
      }),
    );
  });

  it('has the same row ends from any offset as from the start, even if its quotes are malformed', async () => {
    const texts = fc.string({ unit: fc.constantFrom(...'aa"",\n\r \\'), maxLength: 40, size: 'max' });
    const dialects = fc.record({
      delimiter: fc.constant(','),
      quotes: fc.constantFrom('doubled', 'backslash', 'none'),
      trim: fc.boolean(),
    });
    let found = 0;
    await fc.assert(
      fc.property(texts, dialects, (text, dialect) => {
        const bytes = Buffer.from(text);
        const scanner = new CsvScanner(Buffer.from(text.replace(/\r$/, '')), dialect);
        let last = 0;
        for (let end; (end = scanner.rowEnd(last)) < scanner.bytes.length;) last = scanner.nextRow(end);
        expect(lastRowEnd(bytes, dialect)).toBe(last);
        for (let from = 0; from < bytes.length; from += 3) {
          const end = certainRowEnd(bytes.subarray(from), dialect);
          if (end === undefined) continue;
          found++;
          expect(from + end).toBe(last);
        }
      }),
      { numRuns: 2_000 },
    );
    expect(found).toBeGreaterThan(500);
  });

  it.each([
    ['with closing quotes', '1,"x\n2,y"\r\n', 0.5],
    ['whose quotes could open or close a field', '1,"\n2,\n"\n', 1.1],
    ['without quotes', '1,xy\n', 1.1],
  ])('is cut at the first row of each split in a file %s', async (_name, row, shareRead) => {
    const [header, splitBytes] = ['a,b\n', 2 ** 20];
    const bytes = Buffer.from(header + row.repeat((3.9 * splitBytes) / row.length));
    let bytesRead = 0;
    const part = (start: number, end: number): Buffer<ArrayBuffer> => {
      const copy = Buffer.from(bytes.subarray(start, end));
      bytesRead += copy.length;
      return copy;
    };
    const source: Source = {
      size: bytes.length,
      read: async (offset, into) => part(offset, offset + into.length).copy(into),
      slice: async (start, end) => part(start, end),
      state: () => 'intact',
      close() {},
    };
    const file = { document: Buffer.from('f.csv'), size: bytes.length, stamp: '' };
    const input = {
      folder: Buffer.alloc(0),
      files: [file],
      open: async () => source,
      manifests: new Manifests(localFiles),
    };
    const reading = { ...describeJob(parsed).settings, header: true };
    const starts = await splitStarts(input, file, reading, splitBytes, new AbortController().signal);
    const rowFrom = (offset: number): number =>
      header.length + row.length * Math.ceil((offset - header.length) / row.length);
    expect(starts).toEqual([0, ...[0, 1, 2].map((at) => rowFrom(starts[at]! + splitBytes))]);
    expect(bytesRead).toBeLessThan(shareRead * bytes.length);
  });

  it.each([
    ['a,b\n1\n', 'at byte 4 of f.csv: SyntaxError: the CSV header has 2 fields, but the row has 1'],
    ['a,b\n1,"2\n', 'field 2 has no closing quote'],
    ['a,b\n"1"x,2\n', 'field 1 has text after its closing quote'],
    ['a,a\n1,2\n', 'the column "a" occurs twice'],
  ])('refuses %j', async (text, message) => {
    await expect(runJob(parsed, { 'f.csv': text })).rejects.toThrow(message);
  });
});

it('JSON lines are parsed, and blank lines are no records', async () => {
  const { text } = await runJob(parsed, { 'f.jsonl': '\ufeff{"a": 1}\r\n\n[2]' });
  expect(text).toBe('f.jsonl:3\t{"a":1}\nf.jsonl:14\t[2]\n');
});

it('a value of the store is one record, unless the job names a format', async () => {
  const rows = { 'p/a': 'x\ny', 'p/b': '' };
  expect((await runJob(values, rows, { from: 'store' })).text).toBe('p/a\t"x\\ny"\np/b\t""\n');
  const lines = { ...values, input: { store: 'p/', format: 'text' } };
  expect((await runJob(lines, rows, { from: 'store' })).text).toBe('p/a:0\t"x"\np/a:2\t"y"\n');
});
