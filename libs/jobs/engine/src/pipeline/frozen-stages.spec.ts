// `FORMATS.pipelineStages` 1 and 2. The submitter plans the stages, and workers of any later release run them and exchange their pairs.
import { definePipeline } from '../api/pipeline';
import { parseSettings } from '../settings/settings';
import { sample } from '../testing/read-records';
import { Decimal } from '../values/decimal';
import { stepsOf } from './plan/definition';
import type { StageDescription } from './plan/planner';
import { graphHash } from './plan/steps';
import { decodeKey, encodeKey } from './rows/keys';
import { decodeRow, encodeRow } from './rows/row-json';
import { accumulatorOf } from './shuffles/accumulators';
import { pipelineProgram } from './stage/stage-program';
import { runInTasks } from './testing/run-in-tasks';

/** Pipeline of the samples `pipeline-stages-*.json`. It has every kind of step but `sql`, and must not change. */
const REPORT = definePipeline(({ read }) => {
  const orders = read<{ customer: string; cents: number[] }>({ collection: 'orders' });
  const customers = read<{ id: string; city: string }>({ files: 'customers.jsonl' });
  const totals = orders
    .union(read<{ customer: string; cents: number[] }>({ files: 'old.jsonl' }))
    .flatMap(({ customer, cents }) => cents.map((amount) => ({ customer, amount })))
    .filter(({ amount }) => amount > 0)
    .groupBy(({ customer }) => customer)
    .aggregate(({ sum }) => ({ cents: sum(({ amount }) => amount) }));
  const [ofTotal, ofCustomer] = [({ key }: { key: string }): string => key, ({ id }: { id: string }): string => id];
  totals
    .join(customers, ofTotal, ofCustomer)
    .map(([{ cents }, { city }]) => ({ city, cents }))
    .top(1, ({ cents }) => -cents)
    .write({ folder: 'best' });
  customers
    .leftJoin(totals, ofCustomer, ofTotal)
    .groupBy(([{ city }]) => city)
    .sorted(
      ([{ id }]) => id,
      (rows, city) => [{ city, cents: [...rows].map(([, total]) => total?.cents ?? null) }],
    )
    .distinct()
    .write({ collection: 'cities' });
});

it.each([
  ['0.5.0', 'pipeline-stages-1.json'],
  ['0.6.0', 'pipeline-stages-2.json'],
])('a worker runs the stages that release %s has planned', async (_, file) => {
  const stages = JSON.parse(sample(file).toString()) as StageDescription[];
  for (const { settings } of stages) {
    const { kind } = pipelineProgram(REPORT, parseSettings(JSON.stringify(settings)));
    expect(kind).toBe(settings.mapOnly ? 'map-only' : 'map-reduce');
  }
  const inputs = {
    orders: [
      { customer: 'a', cents: [5, -1] },
      { customer: 'b', cents: [7] },
    ],
    'old.jsonl': [{ customer: 'a', cents: [4] }],
    'customers.jsonl': ['c', 'b', 'a'].map((id) => ({ id, city: 'Bonn' })),
  };
  expect((await runInTasks(REPORT, inputs, { rowsPerSplit: 1, partitions: 2 }, stages)).outputs).toEqual({
    best: [{ city: 'Bonn', cents: 9 }],
    cities: [{ city: 'Bonn', cents: [9, 7, null] }],
  });
});

it('a query and a condition keep their hash', () => {
  const pipeline = definePipeline(({ read, sql, time }) => {
    const orders = read({ collection: 'orders', where: { state: 'paid' } });
    sql({ orders }, 'select * from orders where at < $time', { time }).write({ folder: 'paid' });
  });
  expect(graphHash(stepsOf(pipeline, {}, 1_800_000_000_000))).toBe('ih00fS1TKkF9lOL4');
});

it('a key of a shuffle keeps its text', () => {
  const key = [null, true, -1.5, 2n ** 60n + 1n, new Date(7), 'a\0é', new Uint8Array([1, 255])];
  const hex =
    '5a4142314404001f7f7f0f7f7f7f7f3d440c1d40000000000000003e440b7f40000000000000003d4d0c0070000000000000003d53610101c3a90059303166660000';
  const text = Buffer.from(hex, 'hex').toString();
  expect([encodeKey(key), decodeKey(text)]).toEqual([text, key]);
});

it('a key with decimals and times keeps its text', () => {
  const key = [
    Decimal.from('1234567890123456789.01'),
    Temporal.PlainDate.from('1969-12-31'),
    Temporal.Instant.from('1970-01-01T00:00:00.000000001Z'),
    Temporal.PlainDateTime.from('2026-01-31T12:00'),
    Temporal.PlainTime.from('00:01'),
  ];
  const hex =
    '5a440c1d4444100f237753013e440c0154050f0561236b433d4b03732d4d0f0f7f7f7f7f3d4d080000000000000000003e440b7f40000000000000003d4c0c1367023e0c4f0000003d4e0c0735180000000000003d00';
  const text = Buffer.from(hex, 'hex').toString();
  expect([encodeKey(key), encodeRow(decodeKey(text))]).toEqual([text, encodeRow(key)]);
});

// The map task has seen the values 0.25, 8n and 2.75.
it.each([
  ['count', '3', 4],
  ['sum', '[0,{"$bigint":"8"},3]', 12],
  ['avg', '[3,[0,{"$bigint":"8"},3]]', 3],
  ['min', '0.25', 0.25],
  ['max', '{"$bigint":"8"}', 8n],
] as const)('a reduce task merges the partial %s of a map task', (kind, state, result) => {
  const total = accumulatorOf(kind);
  total.add(1);
  total.merge(decodeRow(state));
  expect(total.result()).toBe(result);
});

// The map task has seen the decimals 0.25 and 1.750.
it.each([
  ['sum', '[1,null,"2000e-3",{"$bigint":[0,3]}]', Decimal.from('3.000')],
  ['avg', '[2,[1,null,"2000e-3",{"$bigint":[0,3]}]]', 1],
] as const)('a reduce task merges the partial %s of decimals', (kind, state, result) => {
  const total = accumulatorOf(kind);
  total.add(1);
  total.merge(decodeRow(state));
  expect(encodeRow(total.result())).toBe(encodeRow(result));
});
