import * as fc from 'fast-check';
import { BlockWriter } from '@synod/kernel';
import { defineJob } from '../api/define-job';
import type { Vector } from '../api/job';
import { runLocal } from '../local/run-local';
import { sample } from '../testing/read-records';
import { addFolded, cellOf, vectorOf } from './column-pairs';

const keysOf = (codes: number[]): Vector => ({
  length: codes.length,
  values: ['a', 7, 'a', null],
  codes: Int32Array.from(codes),
});

it('emitColumns gives the results and counters of one emit for each row', async () => {
  const kinds: fc.Arbitrary<number | bigint>[] = [
    fc.integer(),
    fc.integer().map((it) => it / 100),
    fc.maxSafeInteger(),
    fc.double({ min: -1e250, max: 1e250, noNaN: true }),
    fc.bigInt(0n, 2n ** 70n),
  ];
  const tables = fc.oneof(
    ...kinds.map((value) => fc.array(fc.tuple(fc.nat(2), value), { minLength: 4, maxLength: 40 })),
  );
  await fc.assert(
    fc.property(tables, fc.constantFrom('sum', 'sum', 'count', 'min', 'max', 'distinct'), async (rows, reduce) => {
      const [keys, values] = [keysOf(rows.map(([code]) => code)), rows.map(([, value]) => value)];
      const column = values.every((it) => Object.is(it, Number(it) | 0)) ? Int32Array.from(values, Number) : values;
      const whole = await runLocal(defineJob({ mapBatch: ({ emitColumns }) => emitColumns(keys, column), reduce }), [
        'x',
      ]);
      const single = await runLocal(
        defineJob({
          mapBatch: ({ emit }) => values.forEach((value, row) => emit(cellOf(keys, row) as string, value)),
          reduce,
        }),
        ['x'],
      );
      expect(whole.pairs).toEqual(single.pairs);
      expect(whole.counters['map-output-pairs']).toBe(rows.length);
    }),
  );
});

it('the rows of one code become one pair', () => {
  const [folded, one] = [new BlockWriter(), new BlockWriter()];
  addFolded(folded, 'sum', keysOf([0, 0, 0, 0]), vectorOf([1, 2, 3, 4]));
  one.addNumber('a', 10, 4);
  expect(folded.take()).toEqual(one.take());
});

it.each<[string, unknown, unknown]>([
  ['as key, not null', keysOf([0, 0, 0, 3]), 1],
  ['as key, not undefined', keysOf([0, 0, 0, 9]), 1],
  ['as value, not null', keysOf([0, 0, 0, 0]), [1, 2, 3, null]],
  ['not NaN', keysOf([0, 0, 0, 0]), NaN],
  ['got 1 keys, but 2 values', ['a'], [1, 2]],
  ['a vector or an array as keys', 'abc', 1],
])('emitColumns fails with "%s"', async (message, keys, values) => {
  const job = defineJob({
    mapBatch: ({ emitColumns }) => emitColumns(keys as Vector, values as Vector),
    reduce: 'sum',
  });
  await expect(runLocal(job, ['x'])).rejects.toThrow(message);
});

it('Parquet gives typed arrays and dictionary codes, and CSV gives plain vectors', async () => {
  const forms = new Set<string>();
  const job = defineJob<{ id: number; city: string }>({
    mapBatch({ vectors: { id, city }, emitColumns }) {
      forms.add(`${id.values.constructor.name} ${city.codes?.constructor.name}`);
      emitColumns(city, 1);
    },
    reduce: 'sum',
  });
  const { pairs } = await runLocal(job, { f: sample('groups.parquet'), 'g.csv': 'id,city\n1,city 2\n' });
  expect(pairs).toEqual([0, 1, 2].map((city) => [`city ${city}`, '1667']));
  expect([...forms]).toEqual(['Int32Array Int32Array', 'Array undefined']);
});

it('a function that changes its vectors changes neither its columns nor a later batch', async () => {
  const job = defineJob<{ id: number; city: string }>({
    mapBatch(batch) {
      const { id, city } = batch.vectors;
      const cities = city.values as string[];
      for (const [code, name] of cities.entries()) cities[code] = `${name}!`;
      batch.emitColumns(city, 1);
      city.codes?.fill(0);
      (id.values as Int32Array).fill(-1);
      batch.emitColumns(batch.columns.city, 1);
      if (batch.columns.id.includes(-1)) batch.emit('changed', 1);
    },
    reduce: 'sum',
  });
  const { pairs } = await runLocal(job, { f: sample('groups.parquet'), 'g.csv': 'id,city\n1,city 2\n' });
  expect(pairs).toEqual([0, 1, 2].flatMap((city) => [`city ${city}`, `city ${city}!`].map((key) => [key, '1667'])));
});
