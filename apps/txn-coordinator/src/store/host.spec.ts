import { type Right, Rights } from '@synod/access';
import { guardOf } from '@synod/access/testing';
import { collectionPrefix, Namespace, queuePrefix } from '@synod/messages';
import { CLIENTS_MAX, onBench, refusal, type StoreBench } from './testing/store-bench';

type Use = Extract<Right, { kind: 'store' }>['use'];

const user = (name: string, use: Use, ...prefixes: (Buffer | string)[]) => ({
  kind: 'user' as const,
  name,
  rights: new Rights(prefixes.map((prefix) => ({ kind: 'store', prefix: Buffer.from(prefix), use }))),
});
const staging = Namespace.of('staging');
const users = () =>
  guardOf(
    user('librarian', 'read-write', collectionPrefix('books')),
    user('reader', 'read', collectionPrefix('books'), queuePrefix('mail'), 'k'),
    user('mailer', 'read-write', queuePrefix('mail')),
    user('sender', 'write', queuePrefix('mail'), 'k'),
    user('tester', 'read-write', staging.keys.bytes, staging.collections),
  );

const [collection, queue, key] = ['books', 'mail', '{"id":1}'];

/** Returns the names of the requests that a user may make. */
async function allowed({ call }: StoreBench, caller: { user: string; namespace?: string }): Promise<string> {
  let count = 0;
  const id = () => ({ requestId: `r${count++}` });
  const never = [{ key: 'k', exists: true }];
  const requests = {
    declare: () => call('DeclareCollection', { collection, key: ['id'] }, caller),
    write: () => call('WriteRecord', { ...id(), write: { collection, put: key } }, caller),
    writeAlone: () => call('WriteRecord', { write: { collection, put: key } }, caller),
    get: () => call('GetRecord', { collection, key }, caller),
    query: () => call('QueryRecords', { query: { collection } }, caller),
    count: () => call('CountRecords', { query: { collection } }, caller),
    aggregate: () => call('AggregateRecords', { query: { collection } }, caller),
    matches: () => call('Execute', { conditions: [{ record: { collection, key }, matches: '{}' }] }, caller),
    otherCollection: () => call('GetRecord', { collection: 'books2', key }, caller),
    enqueue: () => call('Enqueue', { ...id(), message: { queue, data: '1' } }, caller),
    enqueueWithId: () => call('Enqueue', { message: { queue, data: '1', id: 'x' } }, caller),
    take: () => call('Take', { ...id(), queue }, caller),
    extend: () => call('Extend', { queue }, caller),
    acknowledge: () => call('Acknowledge', { queue }, caller),
    fail: () => call('Fail', { queue }, caller),
    cancel: () => call('Execute', { then: [{ cancel: { queue, id: 'x' } }] }, caller),
    configure: () => call('ConfigureQueue', { queue }, caller),
    result: () => call('GetResult', { queue, id: 'x' }, caller),
    inspect: () => call('GetQueue', { queue }, caller),
    otherQueue: () => call('GetQueue', { queue: 'mail2' }, caller),
    getKey: () => call('Execute', { then: [{ get: 'k' }] }, caller),
    putKey: () => call('Execute', { ...id(), then: [{ put: { key: 'k1', text: '' } }] }, caller),
    increment: () => call('Execute', { then: [{ increment: { key: 'k2' } }] }, caller),
    unusedBranch: () => call('Execute', { conditions: never, then: [{ delete: 'k' }] }, caller),
    list: () => call('ListKeys', { prefix: 'k' }, caller),
    listAll: () => call('ListKeys', {}, caller),
    locateKey: () => call('Locate', { key: 'k' }, caller),
    locateBytes: () => call('Locate', { rawKey: Buffer.from('other') }, caller),
    locateRecord: () => call('Locate', { record: { collection, key } }, caller),
    locateQueue: () => call('Locate', { queue }, caller),
  };
  const names = [];
  for (const [name, request] of Object.entries(requests))
    if (!(await refusal(request())).startsWith('permission-denied')) names.push(name);
  return names.length === Object.keys(requests).length ? 'all' : names.join(' ');
}

it.each([
  [{ user: 'librarian' }, 'declare write writeAlone get query count aggregate matches locateRecord'],
  [
    { user: 'reader' },
    'get query count aggregate matches result inspect getKey list locateKey locateRecord locateQueue',
  ],
  [
    { user: 'mailer' },
    'enqueue enqueueWithId take extend acknowledge fail cancel configure result inspect locateQueue',
  ],
  [{ user: 'sender' }, 'enqueue putKey'],
  [{ user: 'tester', namespace: 'staging' }, 'all'],
  [{ user: 'tester' }, ''],
  [{ user: 'tester', namespace: 'staging2' }, ''],
  [{ user: 'librarian', namespace: 'staging' }, ''],
  [{ user: 'mailer', namespace: 'staging' }, ''],
])('the caller %j may make only its own requests', (caller, names) =>
  onBench(async (bench) => {
    expect(await allowed(bench, caller)).toBe(names);
    // A refused call must not even open a client.
    if (names === '') expect(bench.hosts.map(({ load }) => load.namespaces)).toEqual([0, 0]);
  }, users())(),
);

it(
  'users do not share request ids',
  onBench(async ({ call, synod }) => {
    const request = { requestId: 'r', message: { queue, data: '1' } };
    for (const user of ['mailer', 'sender', 'mailer', 'sender']) await call('Enqueue', request, { user });
    expect(await synod.queues.peek(queue)).toHaveLength(2);
  }, users()),
);

it(
  "one user's waiting calls leave room for other users, and for the user's own writes",
  onBench(async ({ call, pass }) => {
    const at = 0;
    // Each request counts 1 MiB.
    const flood = Array.from({ length: 20 }, () =>
      refusal(call('GetResult', { queue, id: 'x'.repeat(1_040_000) }, { user: 'mailer', at })),
    );
    const other = call('Take', { queue, waitMs: 1_000 }, { user: 'tester', namespace: 'staging', at });
    const own = call('Enqueue', { message: { queue, data: '1' } }, { user: 'mailer', at });
    await Promise.all([other, own, pass(1)]);
    const refused = (await Promise.all(flood)).filter((text) => text.startsWith('overloaded: user mailer'));
    expect(refused).toHaveLength(4);
    expect(await refusal(call('GetResult', { queue, id: 'x' }, { user: 'mailer', at }))).toMatch(/^not-found/);
  }, users()),
);

it(
  'a coordinator keeps a bounded number of clients, and closes the idle ones',
  onBench(async ({ call, hosts: [host], pass }) => {
    const at = 0;
    const takes = Array.from({ length: CLIENTS_MAX + 1 }, (_, n) =>
      refusal(call('Take', { queue, waitMs: 1_000 }, { at, namespace: `n${n}` })),
    );
    expect((await Promise.all(takes)).filter((text) => text !== 'no error')).toEqual([
      expect.stringMatching(/^overloaded/),
    ]);
    await call('ListKeys', {}, { at, namespace: 'another' });
    expect(host?.load).toEqual({ calls: 0, namespaces: CLIENTS_MAX });
    await pass(61_000);
    expect(host?.load.namespaces).toBe(0);
  }),
);

it(
  'a coordinator that stops ends its waits, finishes its writes and refuses new calls',
  onBench(async ({ call, hosts: [host], pass, synod }) => {
    const at = 0;
    await synod.queues.enqueue('other', 1, { id: 'x', resultTtlMs: 1_000 });
    const waits = [
      call('Take', { queue, waitMs: 50_000 }, { at }),
      call('GetResult', { queue: 'other', id: 'x', waitMs: 50_000 }, { at }),
    ].map(refusal);
    await pass(1_000);
    const write = call('Execute', { then: [{ increment: { key: 'n' } }] }, { at });
    await pass(0);
    await host?.drain(1_000_000);
    expect(host?.load.calls).toBe(0);
    await host?.stop();
    for (const end of [...waits, refusal(call('ListKeys', {}, { at }))])
      expect(await end).toBe('unavailable: this coordinator is stopping; ask another one');
    expect((await write).succeeded).toBe(true);
  }),
);
