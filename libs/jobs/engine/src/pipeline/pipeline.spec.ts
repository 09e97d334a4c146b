import { readFileSync, writeFileSync } from 'node:fs';
import { definePipeline, type PipelineOptions, type Rows } from '../api/pipeline';
import { inTemporaryFolder } from '../local/local-tasks';
import { runLocal } from '../local/run-local';
import { sharedSettings, stepsOf } from './plan/definition';
import { planStages } from './plan/planner';
import { BLOCK_LENGTH } from './shuffles/held-rows';
import { pipelineProgram } from './stage/stage-program';
import { runInTasks } from './testing/run-in-tasks';

type Order = { id: number; customer: number; cents: number; at: Date };
type Customer = { id: number; country: string };

const day = (date: number) => new Date(Date.UTC(2026, 0, date));

it('a report joins totals with customers, and ranks them for each country', async () => {
  const report = definePipeline(({ read, time }) => {
    const totals = read<Order>({ collection: 'orders' })
      .filter((order) => order.at < time)
      .groupBy((order) => order.customer)
      .aggregate(({ sum, max }) => ({ cents: sum((order) => order.cents), last: max((order) => order.at) }))
      .join(
        read<Customer>({ collection: 'customers' }),
        (total) => total.key,
        (customer) => customer.id,
      )
      .map(([{ cents, last }, customer]) => ({ ...customer, cents, last }));
    totals.write({ collection: 'report' });
    totals
      .groupBy((total) => total.country)
      .top(1, (total) => -total.cents)
      .write({ folder: 'top/{time}', format: 'jsonl' });
  });
  const orders = [
    [9, 5, 1],
    [10, 7, 2],
    [9, 4, 3],
    [100, 1, 4],
    [100, 50, 9],
  ].map(([customer, cents, date], id) => ({ id, customer, cents, at: day(date!) }));
  const customers = [
    { id: 9, country: 'no' },
    { id: 10, country: 'no' },
    { id: 100, country: 'de' },
    { id: 2, country: 'fr' },
  ];
  const { outputs } = await runLocal(report, { orders, customers }, { time: day(5) });
  const [nine, ten, hundred] = [
    { id: 9, country: 'no', cents: 9, last: day(3) },
    { id: 10, country: 'no', cents: 7, last: day(2) },
    { id: 100, country: 'de', cents: 1, last: day(4) },
  ];
  expect(outputs).toEqual({ report: [nine, ten, hundred], 'top/{time}': [hundred, nine] });
});

/** Runs some steps on rows, and returns the result. */
async function through<T>(rows: T[], steps: (rows: Rows<T>) => Rows<unknown>, options: PipelineOptions = {}) {
  const pipeline = definePipeline(options, ({ read }) => steps(read<T>({ files: 'in' })).write({ collection: 'out' }));
  const { outputs, skipped } = await runLocal(pipeline, { in: rows as object[] });
  return { rows: outputs['out']!, skipped };
}

const boxes = <T>(...values: T[]) => values.map((value) => ({ value }));
const valueOf = <T>(box: { value: T }) => box.value;

it('numbers sort as numbers, in a group and among groups', async () => {
  const { rows } = await through(boxes(100, 9, -1, 10, 2.5), (all) =>
    all
      .groupBy((box) => Math.floor(box.value / 50) * 50)
      .sorted(valueOf, (group, key) => [{ key, values: [...group].map(valueOf) }]),
  );
  expect(rows).toEqual([
    { key: -50, values: [-1] },
    { key: 0, values: [2.5, 9, 10] },
    { key: 100, values: [100] },
  ]);
});

it('rows and keys keep their types between stages', async () => {
  const values = [7n, 2n ** 70n, day(1), new Uint8Array([1])];
  const { rows } = await through(boxes(...values), (all) =>
    all
      .distinct()
      .groupBy(valueOf)
      .aggregate(({ max }) => ({ same: max(valueOf) })),
  );
  expect(rows).toEqual(values.map((value) => ({ key: value, same: value })));
});

it('a total over no rows is one row', async () => {
  const { rows } = await through(boxes<number>(), (all) =>
    all.aggregate(({ count, sum, avg, min }) => ({
      rows: count(),
      sum: sum(valueOf),
      avg: avg(valueOf),
      min: min(valueOf),
    })),
  );
  expect(rows).toEqual([{ rows: 0, sum: 0, avg: null, min: null }]);
});

it('a number joins its bigint, and null joins nothing', async () => {
  const { rows } = await through(boxes<number | bigint | null>(1, 1n, null), (all) =>
    all.leftJoin(all, valueOf, valueOf).map(([, match]) => ({ matched: match !== null })),
  );
  expect(rows).toEqual([false, true, true, true, true].map((matched) => ({ matched })));
});

it('a join of a number with a text is refused by the compiler, and fails', async () => {
  // @ts-expect-error The keys differ.
  const joined = through(boxes(1), (all) => all.join(all, valueOf, (box) => String(box.value)).map(([left]) => left));
  await expect(joined).rejects.toThrow(
    /left keys have the type number, and its right keys text.*pipeline\.spec\.ts:\d+/,
  );
});

it('a key with more rows than a join holds in memory meets all rows of the other side', async () => {
  const wide = (count: number) =>
    Array.from({ length: count }, (_, id) => ({ id, text: 'é'.repeat(BLOCK_LENGTH / 10) }));
  const pipeline = definePipeline(({ read }) =>
    read<{ id: number }>({ files: 'left' })
      .join(
        read<{ id: number }>({ files: 'right' }),
        (row) => row.id % 20 === 0,
        (row) => row.id === 0,
      )
      .map(([left, right]) => ({ pair: 100 * left.id + right.id }))
      .write({ folder: 'out' }),
  );
  const { outputs } = await runLocal(pipeline, { left: wide(25), right: wide(35) });
  const pairs = wide(25).flatMap((left) =>
    wide(35).flatMap((right) => ((left.id % 20 === 0) === (right.id === 0) ? [100 * left.id + right.id] : [])),
  );
  expect((outputs['out'] as { pair: number }[]).map(({ pair }) => pair).sort((a, b) => a - b)).toEqual(pairs);
});

it('a map task with more groups than it keeps gives the same totals, and the same digest after a crash', async () => {
  const rows = Array.from({ length: 80_000 }, (_, value) => value % 70_000);
  const pipeline = definePipeline(({ read }) =>
    read<number>({ files: 'in' })
      .groupBy((value) => value)
      .aggregate(({ count }) => ({ rows: count() }))
      .aggregate(({ count, sum }) => ({ groups: count(), rows: sum((group) => group.rows) }))
      .write({ folder: 'out' }),
  );
  const quick = await runInTasks(pipeline, { in: rows }, { rowsPerSplit: rows.length, partitions: 1 });
  const careful = await runInTasks(pipeline, { in: rows }, { rowsPerSplit: rows.length, partitions: 1, careful: true });
  expect(quick.outputs).toEqual({ out: [{ groups: 70_000, rows: 80_000 }] });
  expect(quick.reports[0]!.counters['map-output-pairs']).toBeGreaterThan(70_000);
  expect(careful.reports[0]!.run!.digest).toBe(quick.reports[0]!.run!.digest);
});

it('a skipped record adds none of its rows, and a bad row after a join stays one row', async () => {
  const positive = (value: number) => {
    if (value < 0) throw new RangeError('negative');
    return value;
  };
  const totals = await through(
    boxes([1, 2], [4, -1], [-8]),
    (all) =>
      all
        .flatMap(valueOf)
        .groupBy(Math.abs)
        .aggregate(({ sum }) => ({ sum: sum(positive) })),
    { onError: 'skip' },
  );
  expect(totals.rows).toEqual([
    { key: 1, sum: 1 },
    { key: 2, sum: 2 },
  ]);
  const pairs = await through(
    boxes(1, -1),
    (all) =>
      all
        .join(
          all,
          () => 0,
          () => 0,
        )
        .map(([a, b]) => ({ sum: positive(a.value + b.value) })),
    { onError: 'skip' },
  );
  expect([pairs.rows.length, pairs.skipped.length]).toEqual([3, 1]);
});

type Box = { value: never };

it.each<[string, unknown, (rows: Rows<Box>) => Rows<unknown>]>([
  ['in aggregate, a key is or holds undefined', undefined, (rows) => rows.groupBy(valueOf).aggregate(() => ({}))],
  [
    "sum for the field sum needs a number within ±1e+290, not '5'; give the column a type",
    '5',
    (rows) => rows.aggregate(({ sum }) => ({ sum: sum(valueOf) })),
  ],
  ['count for the field rows counts false', false, (rows) => rows.aggregate(({ count }) => ({ rows: count(valueOf) }))],
  ['in map, the function returned undefined', undefined, (rows) => rows.map(valueOf)],
  ["in flatMap, the function returned 'ab'", 'ab', (rows) => rows.flatMap(valueOf)],
  ['in filter, the function returned undefined', undefined, (rows) => rows.filter(valueOf)],
  [
    'a stream without an index',
    1,
    (rows) => rows.groupBy(valueOf).sorted(valueOf, (all) => [{ first: (all as Box[])[0] }]),
  ],
  ['in filter, the function returned a promise', 1, (rows) => rows.filter(() => Promise.resolve(false))],
  ['in distinct, the field "set" is of type Set', 1, (rows) => rows.map(() => ({ set: new Set() })).distinct()],
  [
    'the key "[1, 2026-01-01T00:00:00.000Z]": TypeError: in sorted, the rows of a group can be read only once',
    1,
    (rows) => rows.groupBy(() => [1, day(1)]).sorted(valueOf, (all) => [...all, ...all]),
  ],
  [
    'in sorted, the rows of a group are a stream',
    1,
    (rows) => rows.groupBy(valueOf).sorted(valueOf, (all) => [{ rows: (all as Box[]).length }]),
  ],
  ['distinct was called inside a function that gets rows', 1, (rows) => rows.map(() => rows.distinct())],
])('a mistake names its place: %s', async (message, value, steps) => {
  const error = (await through([{ value } as Box], steps).catch((thrown: unknown) => thrown)) as Error;
  expect(error.message).toContain(message);
  expect(error.message).toMatch(/pipeline\.spec\.ts:\d+/);
});

it('an error names its record among those of a block', async () => {
  const pipeline = definePipeline(({ read }) =>
    read({ files: 'a.csv', columns: { n: 'integer' } }).write({ folder: 'out' }),
  );
  await expect(runLocal(pipeline, { 'a.csv': ['n', '1', 'two', '3'] })).rejects.toThrow(
    `"two" at byte 4 of records.csv: TypeError: in read, the column 'n' needs a whole number`,
  );
});

it('runLocal reads the store, a query, lines and parameters', async () => {
  const pipeline = definePipeline({ params: { least: Number } }, ({ read, params }) => {
    read({ store: 'k/' }).write({ store: 'copy/' });
    read<{ n: number }>({ collection: 'c', where: { n: params.least } }).write({ folder: 'found' });
    read({ files: '*.txt', format: 'text' })
      .flatMap((line) => line.split(' '))
      .distinct()
      .write({ folder: 'words', format: 'text' });
  });
  const records = { 'k/': { 'k/1': { n: 1 }, other: 2 }, c: [{ n: 1 }, { n: 2 }], '*.txt': ['to be', '"or" to'] };
  const { outputs } = await runLocal(pipeline, records, { params: { least: '2' } });
  expect(outputs).toEqual({
    'copy/': [{ key: 'k/1', value: { n: 1 } }],
    found: [{ n: 2 }],
    words: ['"or"', 'be', 'to'],
  });
  await expect(runLocal(pipeline, { ...records, d: [] }, { params: { least: 2 } })).rejects.toThrow(
    "records has no field 'd'",
  );
});

it('without records, runLocal reads the files and writes the folders of the pipeline', () =>
  inTemporaryFolder(async (folder) => {
    writeFileSync(`${folder}/a.csv`, 'day,n,note\n2026-01-02,10,x\n2026-01-01,9,y\n');
    writeFileSync(`${folder}/b.jsonl`, '{"day":"2026-01-03","n":100}\n');
    const days = definePipeline(({ read }) =>
      read({ files: `${folder}/*.*`, columns: { day: 'date', n: 'integer' } })
        .top(5, (row) => row.n)
        .write({ folder: `${folder}/out`, format: 'csv', columns: { day: 'date', n: 'integer' } }),
    );
    expect((await runLocal(days)).outputs).toEqual({});
    expect(readFileSync(`${folder}/out/part-00000.csv`, 'utf8')).toBe(
      'day,n\n2026-01-01,9\n2026-01-02,10\n2026-01-03,100\n',
    );
  }));

it('a worker refuses a pipeline whose steps differ from those at the submission', () => {
  const filters = (count: number) =>
    definePipeline(({ read }) =>
      Array.from({ length: count })
        .reduce((rows: Rows<unknown>) => rows.filter(Boolean), read({ files: 'a' }))
        .write({ folder: 'out' }),
    );
  const [stage] = planStages(stepsOf(filters(1), {}, 0), sharedSettings(filters(1)), 0);
  expect(pipelineProgram(filters(1), stage!.settings).kind).toBe('map-only');
  expect(() => pipelineProgram(filters(2), stage!.settings)).toThrow('other steps or conditions on a worker');
});

it('a worker refuses a pipeline whose condition depends on the clock', () => {
  let now = 0;
  const recent = definePipeline(({ read }) => read({ collection: 'c', where: { at: now++ } }).write({ folder: 'out' }));
  const [stage] = planStages(stepsOf(recent, {}, 0), sharedSettings(recent), 0);
  expect(() => pipelineProgram(recent, stage!.settings)).toThrow('not from the clock');
});

it('a function that changes a joined row, or reuses a Date, harms no other row', async () => {
  const joined = await through(boxes(1, 2), (all) =>
    all
      .join(
        all,
        () => 0,
        () => 0,
      )
      .map(([left, right]) => ({ sum: (left.value += 10) + (right.value += 10) })),
  );
  expect(joined.rows).toEqual([22, 23, 23, 24].map((sum) => ({ sum })));
  const earliest = await through(boxes(3), (all) =>
    all
      .flatMap(function* ({ value }) {
        for (const at = day(1); at <= day(value); at.setUTCDate(at.getUTCDate() + 1)) yield { at };
      })
      .aggregate(({ min }) => ({ at: min((row) => row.at) })),
  );
  expect(earliest.rows).toEqual([{ at: day(1) }]);
});

it('one list of columns serves read and write, and the compiler refuses columns and conditions that the rows lack', async () => {
  const columns = { id: 'bigint', note: 'string?', at: 'utc-timestamp' } as const;
  const copy = definePipeline(({ read }) =>
    read({ files: 'a', columns }).write({ folder: 'out', format: 'parquet', columns }),
  );
  const { outputs } = await runLocal(copy, { a: [{ id: 1, at: '2026-01-01 00:00' }] });
  expect(outputs).toEqual({ out: [{ id: 1n, note: null, at: day(1) }] });
  definePipeline(({ read }) => {
    // @ts-expect-error The field is `customer`.
    const orders = read<Order>({ collection: 'orders', where: { custmer: 1 } });
    // @ts-expect-error The field holds a Date.
    read<Order>({ collection: 'orders', where: { at: '2026-01-01' } });
    // @ts-expect-error Three fields have no column.
    orders.write({ folder: 'out', format: 'parquet', columns: { id: 'integer' } });
    // @ts-expect-error The field is `cents`.
    orders.write({ folder: 'out', format: 'csv', columns: ['id', 'customer', 'cent', 'at'] });
    // @ts-expect-error The rows are no text.
    orders.write({ folder: 'out', format: 'text' });
  });
});
