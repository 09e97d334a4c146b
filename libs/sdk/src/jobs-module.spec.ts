import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseSettings, type PreparedProgram, prepareProgram } from '@synod/engine';
import { conditionOf, parseCondition } from '@synod/records';
import { anyOf, defineJob, gte, type JobInput, not, oneOf, runLocal } from './jobs-module';
import { jobSpec } from './jobs/job-spec';

interface Order {
  customer: string;
  cents: number;
  at: Date;
}

const ORDERS: Order[] = [1, 2, 3].map((cents) => ({ customer: 'ada', cents, at: new Date(cents) }));
const folder = mkdtempSync(path.join(tmpdir(), 'synod-jobs-module-'));
afterAll(() => rmSync(folder, { recursive: true }));

function prepared(fields: string): Promise<PreparedProgram> {
  const file = path.join(folder, 'job.ts');
  writeFileSync(
    file,
    `import { anyOf, defineJob, gte, not, oneOf } from 'synod/jobs'; export default defineJob({ map() {}, ${fields} });`,
  );
  return prepareProgram(file);
}

describe('a local run', () => {
  it('reads the matching records, and makes records of the results of a named reducer', async () => {
    const job = defineJob<Order>({
      input: { collection: 'orders', where: anyOf({ at: gte(new Date(2)) }, { customer: not(oneOf(['ada'])) }) },
      map: ({ data, emit }) => emit(data.customer, data.cents),
      reduce: 'sum',
      output: { collection: 'totals', fields: ['customer', 'cents'] },
    });
    expect((await runLocal(job, ORDERS)).records).toEqual([{ customer: 'ada', cents: 5 }]);
  });

  it('keeps the types of a record, and skips a result that is none', async () => {
    const job = defineJob<Order>({
      input: { collection: 'orders' },
      map: ({ data, emit }) => emit('', data.cents === 1 ? 'text' : data),
      output: { collection: 'copy' },
      onError: 'skip',
    });
    const { records, skipped } = await runLocal(job, ORDERS);
    expect(records).toEqual(ORDERS.slice(1));
    expect(skipped).toEqual([expect.stringContaining('collection copy: the record is a string')]);
  });

  it('finds nothing by the conditions that the compiler refuses', async () => {
    const inputs: JobInput<Order>[] = [
      // @ts-expect-error no such field
      { collection: 'orders', where: { cent: 1 } },
      // @ts-expect-error a text is no date
      { collection: 'orders', where: { at: gte('1970') } },
    ];
    for (const input of inputs)
      expect((await runLocal(defineJob<Order>({ input, map: ({ emit }) => emit('', 1) }), ORDERS)).pairs).toEqual([]);
  });
});

describe('a submitted program', () => {
  it("keeps its condition, to which the submitter's is added", async () => {
    const program = await prepared(`inputs: {
      a: { collection: 'orders', where: anyOf({ at: gte(new Date(2)) }, { n: not(oneOf([1n, null])) }) },
      b: { collection: 'orders' } }`);
    const request = { program, output: 'out', inputs: { a: 'collection:old' } };
    const { inputs } = parseSettings(
      jobSpec({ ...request, conditions: { a: '{"x":1}', b: '{"y":2}' } }).settings ?? '',
    );
    const own = conditionOf(anyOf({ at: gte(new Date(2)) }, { n: not(oneOf([1n, null])) }));
    expect(parseCondition(inputs?.['a']?.condition ?? '')).toMatchObject({
      parts: expect.arrayContaining([own, conditionOf({ x: 1 })]) as unknown,
    });
    expect(inputs?.['b']?.condition).toBe('{"y":2}');
    expect(() => jobSpec({ ...request, conditions: { c: '{}' } })).toThrow('no input named "c"');
  });

  it('keeps its fields in another collection, and is no collection job with another output', async () => {
    const program = await prepared(`reduce: 'sum', output: { collection: 'a', fields: ['k', 'n'] }`);
    const outputWith = (output: string): unknown =>
      parseSettings(jobSpec({ program, input: 'in', output }).settings ?? '').outputCollection;
    expect(['collection:b', 'store:b/'].map(outputWith)).toEqual([{ collection: 'b', fields: ['k', 'n'] }, undefined]);
  });

  it('passes dropFields on to the workers, also for another collection', async () => {
    const program = await prepared(`output: { collection: 'a', dropFields: true }`);
    const { settings = '' } = jobSpec({ program, input: 'in', output: 'collection:b' });
    expect(parseSettings(settings).outputCollection).toEqual({ collection: 'b', dropFields: true });
  });

  it.each([
    ["input: { collection: 'a', where: undefined }", 'a condition is undefined'],
    ["input: { collection: 'a', where: { n: undefined } }", '"n"'],
    ["input: { collection: 'a', where: { n: { $gt: 1 } } }", 'plain object'],
    ["input: { collection: 'a', where: { ...anyOf({ n: 1 }) } }", 'spread operator'],
    ["output: { collection: 'a/b' }", 'name of a collection'],
    ["output: { collection: 'a', store: 'b' }", "no field 'store'"],
    ["output: { collection: 'a', fields: ['k', 'n'] }", 'for a named reducer'],
    ["reduce: 'sum', output: { collection: 'a', fields: ['k', 'k'] }", 'two different names'],
  ])('is refused with %s', async (fields, message) => {
    await expect(prepared(fields)).rejects.toThrow(message);
  });
});
