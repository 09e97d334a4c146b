import type { SpanTracer } from '@synod/tracing';
import { aJob } from '../testing/made-up-jobs';
import type { Collection, Message } from '../sdk';
import { collect } from '../testing/memory-client';
import { aQueue } from '../testing/memory-queues';
import { traced } from '../traced';
import * as all from './signatures';

type Methods = Record<string, (...args: unknown[]) => unknown>;

const TRACING = {
  begin: () => undefined,
  within: (_: unknown, work: () => unknown) => work(),
} as unknown as SpanTracer;
const resultOf = (surface: all.Surface, name: string): all.Surface =>
  surface.find(({ method }) => method === name)!.returns!;

/** Calls `visit` with each public object that a cluster in memory can give. The compiler ensures that a surface has all its calls. */
async function walk(
  { synod: plain, settle }: ReturnType<typeof aQueue>,
  mode: string,
  visit: (surface: all.Surface, owner: object) => Promise<void>,
): Promise<void> {
  const synod = mode === 'traced' ? traced(plain, TRACING) : plain;
  jest.spyOn(plain.masters, 'job').mockResolvedValue(aJob());
  const run = async (): Promise<void> => {
    const things: Collection = await synod.collection('things', { key: ['id'] });
    await visit(all.KV, synod.kv);
    await visit(resultOf(all.KV, 'entries'), synod.kv.entries('k'));
    await visit(all.QUEUES, synod.queues);
    await visit(all.LOCKS, synod.locks);
    await visit(all.COORDINATION, synod.coordination);
    await visit(all.JOBS, synod.jobs);
    await visit(all.JOB, await synod.jobs.get('j'));
    await visit(all.COLLECTION, things);
    await visit(resultOf(all.COLLECTION, 'find'), things.find({ id: 1 }, { index: 'key' }));
    await synod.snapshot((snapshot) => visit(all.SNAPSHOT, snapshot));
    await synod.transaction(async (tx) => {
      await visit(all.TRANSACTION, tx);
      await visit(resultOf(all.COLLECTION, 'in'), things.in(tx));
    });
    await synod.queues.enqueue('mail', 1);
    await visit(all.MESSAGE, await new Promise<Message>((resolve) => void synod.queues.work('mail', resolve)));
    await visit(
      resultOf(all.QUEUES, 'work'),
      synod.queues.work('idle', () => 1),
    );
    await visit(all.SYNOD, synod);
  };
  await settle(run());
}

/** Returns the error of a call as text, which is empty if there is none. */
async function errorOf(owner: object, method: string, args: unknown[]): Promise<string> {
  try {
    const result = await (owner as Methods)[method]!(...args);
    if (Symbol.asyncIterator in Object(result)) await collect(result as AsyncIterable<unknown>);
    return '';
  } catch (error) {
    return String(error);
  }
}

describe.each(['plain', 'traced'])('every call of a %s client', (mode) => {
  it('refuses a surplus argument, unless it ends something', async () => {
    const bench = aQueue();
    await walk(bench, mode, async (surface, owner) => {
      for (const { method, name, parameters, endsAnyway } of surface) {
        const error = await errorOf(owner, method, [...parameters.map(() => true), 'surplus']);
        const text = `${name}(${parameters.join(', ')}) takes no argument ${parameters.length + 1}`;
        expect([name, error.includes(text)]).toEqual([name, !endsAnyway]);
      }
    });
  });

  it('refuses an option of another call', async () => {
    const bench = aQueue();
    await walk(bench, mode, async (surface, owner) => {
      for (const { method, name, parameters, optionsIndex } of surface) {
        if (optionsIndex < 0) continue;
        // The wrong time limit ends each call before it sends anything.
        const options = { zone: 'a', timeoutMs: -1, ...(method === 'schedule' && { queue: 'q' }) };
        // These calls check the time limit before the names.
        if (/^(job\.(progress|logs)|queues\.(configure|schedule|peek|retry|purge))$/.test(name)) options.timeoutMs = 1;
        const samples: Record<string, unknown> = { options, change: () => 1, condition: {}, id: true, program: true };
        const error = await errorOf(
          owner,
          method,
          parameters.map((each) => samples[each] ?? 'a'),
        );
        expect(`${name}: ${error}`).toContain('zone');
      }
    });
  });
});

it('calls serve as callbacks without a warning', async () => {
  const { synod, settle, warnings } = aQueue();
  const values = synod.transaction(async (tx) => {
    const { get, put, delete: remove } = tx as unknown as Methods;
    for (const key of 'abc') put!(key, key, undefined, undefined);
    ['a'].forEach(remove!);
    new Set(['b']).forEach(remove!);
    return Promise.all(['a', 'b', 'c'].map(get!));
  });
  expect(await settle(values)).toEqual([undefined, undefined, 'c']);
  expect(await settle(errorOf(synod, 'close', ['SIGTERM', 15]))).toBe('');
  expect(warnings).toEqual([]);
});

it('a call in a transaction works without its time limit, and warns once that it may take longer', async () => {
  const { synod, settle, warnings } = aQueue();
  for (const key of ['k1', 'k2'])
    expect(await settle(synod.transaction((tx) => errorOf(tx, 'delete', [key, { timeoutMs: 1 }])))).toBe('');
  expect(warnings).toEqual([expect.stringContaining('tx.delete has no timeoutMs of its own')]);
});

it('a watch and a query of a collection refuse undefined in place of a key or of fields', async () => {
  const { synod, settle } = aQueue();
  const things = await settle(synod.collection('things', { key: ['id'] }));
  expect(() => things.watch(undefined)).toThrow('the argument key is undefined');
  expect(() => things.find({}, { select: undefined as never })).toThrow('select is undefined');
});
