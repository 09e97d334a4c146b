import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { defineJob } from '../api/define-job';
import type { JobOutput } from '../api/job';
import { definePipeline } from '../api/pipeline';
import { runLocal } from '../local/run-local';
import { decodeKeyList, encodeKeyLists, keyListPrefix, keyName, OUTPUT_MODES } from './result-keys';

const linesOf = (names: string[]): string[] =>
  [...encodeKeyLists(names).values()].flatMap((list) => decodeKeyList(Buffer.from(list)));

it('lists of keys have the frozen format 1', () => {
  const names = [Buffer.from('a\nb'), Buffer.from([0xff]), Buffer.from('x'.repeat(70))].map(keyName);
  expect([...encodeKeyLists(names)].map(([part, list]) => [keyListPrefix(part), list])).toEqual([
    ['keys1/2', '"a\\nb"\n'],
    ['keys1/0', 'hex:ff\n'],
    ['keys1/7', '"xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx…Sy3QdDUf8p5AUFTQOiOymf\n'],
  ]);
});

it('the row of a job has the frozen values of `FORMATS.guardedOutputs` 1', () => {
  expect(OUTPUT_MODES).toEqual({ new: 'new', merged: 'open' });
});

it('different keys have different lines of a bounded size', () => {
  const keys = ['hex:ff', '"a"', 'a', '', `${'城'.repeat(300)}1`, `${'城'.repeat(300)}2`].map((it) => Buffer.from(it));
  const lines = linesOf([...keys, Buffer.from([0xff])].map(keyName));
  expect(new Set(lines).size).toBe(7);
  expect(Math.max(...lines.map((line) => Buffer.byteLength(line)))).toBeLessThan(70);
});

it('a name does not keep its list in memory', () => {
  setFlagsFromString('--expose-gc');
  const liveBytes = (): number => {
    runInNewContext('gc()');
    return getHeapStatistics().used_heap_size;
  };
  const list = Buffer.from(`${'k'.repeat(63)}\n`.repeat(4_096));
  const before = liveBytes();
  const held = Array.from({ length: 64 }, () => decodeKeyList(list)[0]);
  expect(liveBytes() - before).toBeLessThan((held.length * list.length) / 4);
});

describe('runLocal', () => {
  const copy = (output: JobOutput) =>
    defineJob({ input: { files: 'in' }, output, map: ({ value, emit }) => emit(value, { id: value }) });

  it.each([false, true])('fails a job with two results for one key of a prefix, with merge %s', async (merge) => {
    const job = copy({ store: 'p/', merge });
    await expect(runLocal(job, ['a', 'b', 'a'])).rejects.toThrow('two results have the key "a"');
    expect((await runLocal(job, ['a', 'b'])).pairs).toHaveLength(2);
  });

  it('keeps two results with one key in a folder', async () => {
    expect((await runLocal(copy({ folder: 'out', format: 'jsonl' }), ['a', 'a'])).pairs).toHaveLength(2);
  });

  it('fails a job with two records for one key of a collection', async () => {
    const [job, keys] = [copy({ collection: 'c', merge: true }), { c: ['id'] }];
    await expect(runLocal(job, ['a', 'b', 'a'], { keys })).rejects.toThrow('two results have the key {"id":"a"}');
    expect((await runLocal(job, ['a', 'b'], { keys })).records).toHaveLength(2);
  });

  it('fails a pipeline whose stages write one key', async () => {
    const pipeline = definePipeline(({ read }) => {
      read<{ key: string | number; value: number }>({ files: 'first' }).write({ store: 'p/' });
      read<{ key: string | number; value: number }>({ files: 'second' }).write({ store: 'p/1' });
      read({ files: 'records' }).write({ collection: 'c' });
    });
    const run = (key: number, id: number) =>
      runLocal(
        pipeline,
        { first: [{ key: '12', value: 0 }], second: [{ key, value: 0 }], records: [{ id: 1 }, { id }] },
        { keys: { c: ['id'] } },
      );
    await expect(run(2, 2)).rejects.toThrow('two results have the key "p/12"');
    await expect(run(3, 1)).rejects.toThrow('two results have the key {"id":1}');
    expect((await run(3, 2)).outputs['c']).toHaveLength(2);
  });

  it('refuses to merge into a folder', async () => {
    await expect(runLocal(copy({ folder: 'out', merge: true }), ['a'])).rejects.toThrow('a folder must be new');
  });
});
