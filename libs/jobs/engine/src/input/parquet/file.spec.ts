import path from 'node:path';
import { defineJob } from '../../api/define-job';
import { definePipeline } from '../../api/pipeline';
import { cellText } from '../../cells/converter';
import { runLocal } from '../../local/run-local';
import type { Checkpoint, ResultSink } from '../../attempt/result-sink';
import { runJob } from '../../testing/local-engine';
import { readRecords, sample } from '../../testing/read-records';
import { Decimal } from '../../values/decimal';

const rows = (count: number): object[] => Array.from({ length: count }, (_, id) => ({ id, city: `city ${id % 3}` }));
const GROUPS = { 'f.parquet': sample('groups.parquet') };

describe('Parquet that DuckDB wrote', () => {
  it('has exact values of all usual types', async () => {
    const full = {
      bool: true,
      tiny: -8,
      unsigned: 4294967295,
      small: 5,
      big: -9007199254740993n,
      ubig: 18446744073709551615n,
      float: 1.5,
      double: 0.1,
      tenths: 0.3,
      price: Decimal.from('-1234.56'),
      wide: Decimal.from('12345678901234567890.12'),
      padded: Decimal.from('1.5').round(18),
      whole: 12345678901234567890123n,
      text: '北京 €',
      blob: Uint8Array.of(0xff, 0),
      date: '1969-12-31',
      never: 'infinity',
      time: '13:14:15.000016',
      local: '1969-12-31T23:59:59.999999',
      instant: '2026-01-02T02:04:05.000000Z',
      nanos: '2026-01-02T03:04:05.123456789',
      uuid: 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11',
      enum: 'b',
      json: { id: 9007199254740993n },
      list: [1, null, 9007199254740993n],
      struct: { day: '2026-01-02', prices: [[1.25]] },
      map: { k: 7 },
    };
    const empty = { ...Object.fromEntries(Object.keys(full).map((name) => [name, null])), bool: false };
    expect(await readRecords('f.parquet', sample('types.parquet'))).toEqual([full, empty]);
  });

  it.each(['uncompressed', 'snappy', 'gzip', 'brotli', 'lz4'])(
    'is read with the codec %s, whatever its name',
    async (codec) => {
      expect(await readRecords('data', sample(`${codec}.parquet`))).toEqual(rows(50));
    },
  );

  it('may be empty', async () => {
    expect(await readRecords('f.parquet', sample('empty.parquet'), {}, { splitBytes: 9 })).toEqual([]);
  });

  it('is split by row groups, and has each row once however it is cut', async () => {
    expect((await runJob(defineJob({ map() {} }), GROUPS, { splitBytes: 1 })).reports).toHaveLength(3);
    const { length } = GROUPS['f.parquet'];
    const ranges = Array.from({ length: Math.ceil(length / 97) }, (_, at) => ({
      document: Buffer.from('f'),
      start: 97 * at,
      end: 97 * at + 97,
    }));
    expect(await readRecords('f', GROUPS['f.parquet'], {}, { ranges })).toEqual(rows(5_000));
  });

  it('is read only in the named columns', async () => {
    const file = sample('interval.parquet');
    await expect(readRecords('f', file)).rejects.toThrow('the column "span" of f has the type INTERVAL');
    expect(await readRecords('f', file, { columns: ['id'] })).toEqual([{ id: 1 }]);
    await expect(readRecords('f', file, { columns: ['Id'] })).rejects.toThrow('has no column "Id"');
  });

  it('names a bad record by its row, and has its JSON as text', async () => {
    const job = defineJob<{ id: number }>({
      map({ data, id, value, emit }) {
        if (data.id === 3_000) throw new Error('bad');
        if (data.id === 4_999) emit(id, value);
      },
      onError: 'skip',
    });
    const { pairs, skipped } = await runLocal(job, GROUPS);
    expect(pairs).toEqual([['f.parquet:4999', '{"id":4999,"city":"city 1"}']]);
    expect(skipped).toEqual([expect.stringContaining('at row 3000 of f.parquet')]);
  });

  it('resumes inside a row group', async () => {
    const resumed: Checkpoint = { cursor: '3000', counters: {}, skipped: [] };
    const done = (): Promise<void> => Promise.resolve();
    const sink: ResultSink = {
      resumed,
      format: 'store',
      due: false,
      refusal: () => undefined,
      add() {},
      save: done,
      finish: done,
      close: done,
    };
    expect(await readRecords('f', GROUPS['f.parquet'], {}, { openSink: () => sink })).toEqual(rows(5_000).slice(3_000));
  });

  it.each([
    ['cannot read f.parquet as Parquet', sample('snappy.parquet').subarray(0, -20)],
    ['f.parquet is not a Parquet file', Buffer.from('a,b\n')],
  ])('fails the job with: %s', async (message, content) => {
    await expect(readRecords('f.parquet', content)).rejects.toMatchObject({
      failure: { kind: 'input', message: expect.stringContaining(message) as string },
    });
  });
});

describe('the rows of a pipeline', () => {
  /** Returns the first row of `types.parquet`, with the class and the text of each value. */
  async function firstRow(columns: string[]): Promise<unknown> {
    const shown = (value: object): unknown => {
      if (Array.isArray(value)) return value.map(shown);
      if (cellText(value) !== undefined) return `${value.constructor.name} ${cellText(value)}`;
      return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, field && shown(field as object)]));
    };
    const files = path.join(__dirname, '../../../testdata/types.parquet');
    const pipeline = definePipeline(({ read }) =>
      read<object>({ files, columns }).map(shown).write({ collection: 'out' }),
    );
    return (await runLocal(pipeline)).outputs['out']![0];
  }

  it('have a class for each decimal and time, also inside structs and lists', async () => {
    const expected = {
      tenths: 'Decimal 0.3',
      price: 'Decimal -1234.56',
      padded: 'Decimal 1.500000000000000000',
      whole: 'Decimal 12345678901234567890123',
      date: 'PlainDate 1969-12-31',
      time: 'PlainTime 13:14:15.000016',
      local: 'PlainDateTime 1969-12-31T23:59:59.999999',
      instant: 'Instant 2026-01-02T02:04:05.000Z',
      nanos: 'PlainDateTime 2026-01-02T03:04:05.123456789',
      struct: { day: 'PlainDate 2026-01-02', prices: [['Decimal 1.25']] },
    };
    expect(await firstRow(Object.keys(expected))).toEqual(expected);
  });

  it('cannot hold an infinite day', async () => {
    await expect(firstRow(['never'])).rejects.toThrow(/in the column "never", .*day/);
  });
});

describe('Parquet that pyarrow wrote', () => {
  it.each(['lz4', 'checksums'])('is read with %s and a column of nulls', async (name) => {
    expect(await readRecords('f', sample(`arrow-${name}.parquet`))).toEqual([
      { id: 1, city: 'Oslo', note: null },
      { id: 2, city: 'Rome', note: null },
    ]);
  });

  it('is refused if a page does not match its checksum', async () => {
    const file = sample('arrow-checksums.parquet');
    file.write('D', file.indexOf('Rome'));
    await expect(readRecords('f', file)).rejects.toThrow('in the column "city", the checksum of a page is wrong');
  });

  it('is refused where it is encrypted', async () => {
    await expect(readRecords('f.parquet', sample('arrow-encrypted-footer.parquet'))).rejects.toThrow(
      'is encrypted Parquet',
    );
    const file = sample('arrow-encrypted-column.parquet');
    await expect(readRecords('f', file)).rejects.toThrow('the column "id" of f is encrypted');
    expect(await readRecords('f', file, { columns: ['city'] })).toEqual([{ city: 'Oslo' }, { city: 'Rome' }]);
  });
});
