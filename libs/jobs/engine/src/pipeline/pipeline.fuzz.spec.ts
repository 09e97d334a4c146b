import * as fc from 'fast-check';
import { definePipeline, type PipelineContext, type RowKey, type Rows } from '../api/pipeline';
import { canonicalRow } from './rows/row-json';
import { ModelRows } from './testing/model-rows';
import { runInTasks } from './testing/run-in-tasks';

type Row = { id: number | null; name: string; at: Date; amount: number };

const aRow = fc.record(
  {
    id: fc.constantFrom(null, -10, -1.5, 0, 2, 9, 10, 100),
    name: fc.constantFrom('', 'a', 'a\0', 'b\n', '$date', '\uffff', '\u{10000}'),
    at: fc.constantFrom(-1, 0, 9, 10).map((ms) => new Date(ms)),
    amount: fc.integer({ min: -20, max: 20 }),
  },
  { noNullPrototype: true },
);

type Key = (row: Row) => RowKey;
const KEYS: Key[] = [
  (row: Row) => row.id,
  (row: Row) => row.name,
  (row: Row) => row.at,
  (row: Row) => [row.name, row.id],
];

/** Steps from rows to rows of the same type, so that they fit together in any order. */
const STEPS: Record<string, (rows: Rows<Row>, other: Rows<Row>, key: Key, order: Key) => Rows<Row>> = {
  map: (rows) => rows.map((row) => ({ ...row, amount: 3 - row.amount })),
  filter: (rows) => rows.filter((row) => row.amount % 3 !== 0),
  flatMap: (rows) =>
    rows.flatMap((row) => Array.from({ length: Math.abs(row.amount) % 3 }, (_, amount) => ({ ...row, amount }))),
  union: (rows, other) => rows.union(other),
  distinct: (rows) => rows.distinct(),
  top: (rows, _, key) => rows.top(4, key),
  groupTop: (rows, _, key, order) => rows.groupBy(key).top(2, order),
  sorted: (rows, _, key, order) =>
    rows.groupBy(key).sorted(order, (all) => [...all].map((row, amount) => ({ ...row, amount }))),
  aggregate: (rows, _, key) =>
    rows
      .groupBy(key)
      .aggregate(({ count, sum, min, max }) => ({
        id: count((row) => row.id),
        amount: sum((row) => row.amount),
        at: min((row) => row.at),
        name: max((row) => row.name),
      }))
      .map(({ key: own, ...row }) => ({
        ...row,
        name:
          row.name +
          JSON.stringify(own)
            .slice(0, 30)
            .replace(/\p{Surrogate}/u, ''),
      })),
  total: (rows) =>
    rows
      .aggregate(({ count, avg, max }) => ({ amount: count(), id: avg((row) => row.amount), at: max((row) => row.at) }))
      .map((row) => ({ ...row, name: 'total', at: row.at ?? new Date(5) })),
  join: (rows, other, key) =>
    rows.join(other.top(5, key), key, key).map(([left, right]) => ({ ...left, amount: right.amount })),
  leftJoin: (rows, other, key) =>
    rows.leftJoin(other.top(5, key), key, key).map(([left, right]) => ({ ...left, name: right?.name ?? 'none' })),
};

const aStep = fc.record({
  name: fc.constantFrom(...Object.keys(STEPS)),
  from: fc.nat(2),
  other: fc.nat(5),
  key: fc.nat(3),
  order: fc.nat(3),
  writes: fc.boolean(),
});

const aDivision = fc.record({
  rowsPerSplit: fc.integer({ min: 4, max: 40 }),
  partitions: fc.integer({ min: 1, max: 3 }),
  memoryBytes: fc.constantFrom(undefined, 1),
  careful: fc.boolean(),
});

it('a pipeline gives the rows of a plain program, however its stages are divided into tasks', async () => {
  const rows = fc.array(aRow, { maxLength: 25 });
  const property = fc.property(
    fc.array(aStep, { minLength: 1, maxLength: 6 }),
    rows,
    rows,
    aDivision,
    fc.boolean(),
    async (steps, a, b, division, skips) => {
      const build = ({ read }: PipelineContext) => {
        const all = [read<Row>({ files: 'a' }), read<Row>({ files: 'b' })];
        for (const [at, { name, from, other, key, order, writes }] of steps.entries()) {
          all.unshift(STEPS[name]!(all[from % all.length]!, all[other % all.length]!, KEYS[key]!, KEYS[order]!));
          if (writes || at === steps.length - 1) all[0]!.write({ folder: `out-${at}` });
        }
      };
      const inputs: Record<string, Row[]> = { a, b };
      const expected: Record<string, unknown[]> = {};
      build({ read: ({ files }: { files: string }) => new ModelRows(inputs[files]!, expected) } as never);
      const { outputs } = await runInTasks(definePipeline(skips ? { onError: 'skip' } : {}, build), inputs, division);
      const sorted = (byName: Record<string, unknown[]>) =>
        Object.entries(byName).map(([name, each]) => [name, each.map(canonicalRow).sort()]);
      expect(sorted(outputs)).toEqual(sorted(expected));
    },
  );
  await fc.assert(property, { numRuns: 60 });
});
