import type { storeV1 } from '@synod/messages';
import { OLDEST_STORE_VERSION } from '@synod/runtime';
import { type Caller, onBench, refusal, type StoreBench } from './testing/store-bench';

const queue = 'mail';

function withQueue(test: (bench: StoreBench, shorthands: ReturnType<typeof shorthandsOf>) => Promise<void>) {
  return onBench((bench) => test(bench, shorthandsOf(bench)));
}

function shorthandsOf({ call }: StoreBench) {
  const take = async (request: storeV1.TakeRequest = {}, caller?: Caller) =>
    (await call('Take', { queue, ...request }, caller)).messages;
  return {
    take,
    takeData: async (request?: storeV1.TakeRequest) => (await take({ count: 100, ...request })).map(({ data }) => data),
    takeOne: async (request?: storeV1.TakeRequest) => {
      const messages = await take({ waitMs: 20_000, ...request });
      expect(messages).toHaveLength(1);
      return { ...(messages[0] as storeV1.TakenMessage__Output), queue };
    },
    enqueue: async (data: string, options?: storeV1.NewMessage) =>
      (await call('Enqueue', { message: { queue, data, ...options } })).enqueued,
  };
}

it(
  'a take that does not wait gets what was enqueued before it, and one that waits gets what comes later',
  withQueue(async ({ synod, pass }, { takeData, enqueue }) => {
    expect(await takeData()).toEqual([]);
    await synod.queues.enqueue(queue, { n: 1 });
    expect(await takeData()).toEqual(['{"n":1}']);
    const waiting = takeData({ waitMs: 20_000 });
    await pass(12_000);
    await enqueue('2');
    expect(await waiting).toEqual(['2']);
  }),
);

it(
  'data and results come back as they were sent, and a number that Node.js would change is refused',
  withQueue(async ({ call, synod }, { takeOne, enqueue }) => {
    const data = '{"a": 1.0,\n "b": "9007199254740993", "c": 1e21}';
    const { id = '' } = (await enqueue(data, { resultTtlMs: 60_000 })) ?? {};
    expect(await call('GetResult', { queue, id, waitMs: 2_000 })).toEqual({});
    const result = call('GetResult', { queue, id, waitMs: 20_000 });
    const message = await takeOne();
    expect(message.data).toBe(data);
    await call('Acknowledge', { ...message, result: '[2.0]' });
    expect([(await result).result, await synod.queues.result(queue, id)]).toEqual(['[2.0]', [2]]);
    for (const bad of ['', 'NaN', '{"id":3889108265204450030}', '[1e999]', `"${'x'.repeat(1 << 20)}"`])
      expect(await refusal(enqueue(bad))).toMatch(/^invalid-argument: (data|the field "(id|data)") /);
  }),
);

it(
  'data and results have the tags of records',
  withQueue(async ({ call, synod }, { takeOne, takeData, enqueue }) => {
    const value = { at: new Date(0), n: 7n, $bytes: 1 };
    const json = '{"at":{"$date":"1970-01-01T00:00:00.000Z"},"n":{"$bigint":"7"},"$$bytes":1}';
    await enqueue(json, { id: 'a', resultTtlMs: 60_000 });
    expect((await synod.queues.get(queue, 'a'))?.data).toEqual(value);
    await call('Acknowledge', { ...(await takeOne()), result: json });
    expect(await synod.queues.result(queue, 'a')).toEqual(value);
    expect(await call('GetResult', { queue, id: 'a' })).toMatchObject({ result: json });
    for (const data of [value, { $date: 'a field' }]) await synod.queues.enqueue(queue, data);
    expect(await takeData()).toEqual([json, '{"$$date":"a field"}']);
  }),
);

it(
  'no call writes a tag before the upgrade is finalized',
  withQueue(async ({ call, cluster, pass }, { takeOne, takeData, enqueue }) => {
    cluster.finalizeUpgrade(OLDEST_STORE_VERSION);
    await pass(1_000);
    const data = '{"$bigint":"7"}';
    await enqueue('1', { resultTtlMs: 60_000 });
    const message = await takeOne();
    const refusals = await Promise.all([
      refusal(enqueue(data)),
      refusal(call('Execute', { then: [{ enqueue: { queue, data } }] })),
      refusal(call('Acknowledge', { ...message, result: data })),
    ]);
    for (const text of refusals) expect(text).toMatch(/^failed-precondition: .*synod upgrade finalize/);
    await call('Acknowledge', { ...message, result: '7' });
    expect(await takeData()).toEqual([]);
  }),
);

it(
  'extensions at any coordinator keep a lease; without them, the receipt ends and cannot touch the next attempt',
  withQueue(async ({ call, pass, synod }, { takeOne, takeData, enqueue }) => {
    await enqueue('1');
    const first = await takeOne({ leaseMs: 3_000 });
    const rival = takeData({ waitMs: 9_000 });
    for (let round = 0; round < 10; round++) await pass(1_000).then(() => call('Extend', first));
    expect(await rival).toEqual([]);
    const second = await takeOne();
    expect([first.attempt, second.attempt]).toEqual([1, 2]);
    for (const method of ['Extend', 'Acknowledge', 'Fail'] as const)
      expect(await refusal(call(method, first))).toMatch(/^failed-precondition: the lease of the message is lost/);
    const late = [{ put: { key: 'n', text: '1' } }, { acknowledge: first }];
    expect(await refusal(call('Execute', { then: late }))).toMatch(/^failed-precondition: then\[1\]/);
    expect(await refusal(call('Acknowledge', { ...second, queue: 'other' }))).toMatch(/^failed-precondition/);
    expect(await refusal(call('Acknowledge', { queue, receipt: second.id }))).toMatch(/^invalid-argument: receipt/);
    await call('Acknowledge', second);
    expect([await synod.kv.get('n'), await synod.queues.peek(queue)]).toEqual([undefined, []]);
  }),
);

it(
  'a receipt ends with its attempt, even if the next attempt has the same key',
  withQueue(async ({ call, synod }, { takeOne, enqueue }) => {
    await enqueue('1');
    const first = await takeOne();
    const [row] = await synod.stored.kv.entries(`synod/queues/${queue}/due/`).toArray();
    await synod.stored.kv.put(row?.key ?? '', row?.value.replace(/"token":"/, '"token":"other') ?? '');
    expect(await refusal(call('Acknowledge', first))).toMatch(/^failed-precondition/);
  }),
);

it(
  'a receipt of format 1 stays valid',
  withQueue(async ({ call, synod }) => {
    const row = '{"format":1,"id":"a","name":"a{x}","enqueuedAtMs":1,"attempts":1,"lease":{"token":"t","ms":30000}}\n1';
    await synod.stored.kv.put(`synod/queues/${queue}/due/000000000000001/a{x}`, row);
    const receipt = 'WzEsIjAwMDAwMDAwMDAwMDAwMS9he3h9IiwidCIsMSwxMDAwXQ';
    expect(await call('Fail', { queue, receipt })).toEqual({ dead: true });
  }),
);

it(
  'a repeated take gets the same messages, and a repeated acknowledgement succeeds',
  withQueue(async ({ call, synod }, { take, enqueue }) => {
    for (const data of ['1', '2', '3']) await enqueue(data);
    const request = { requestId: 'take', waitMs: 5_000 };
    const [first, ...copies] = await Promise.all([take(request), take(request)]);
    expect([...copies, await take(request)]).toEqual([first, first]);
    expect(await synod.queues.counts(queue)).toMatchObject({ running: 1, waiting: 2 });
    const acknowledgement = { requestId: 'done', queue, receipt: first[0]?.receipt ?? '' };
    for (const at of [0, 1]) await call('Acknowledge', acknowledgement, { at });
    expect(await take({ count: 5, waitMs: 1_000 })).toHaveLength(2);
  }),
);

it(
  "failures follow the backoff and the attempts of the take, and keep the worker's error",
  withQueue(async ({ call, synod }, { takeOne, takeData, enqueue }) => {
    await enqueue('1', { id: 'm', resultTtlMs: 60_000 });
    const policy = { attemptsMax: 2, backoffMs: 8_000 };
    await call('Fail', { ...(await takeOne(policy)), giveBack: true, delayMs: 0 });
    const first = await takeOne(policy);
    expect([first.attempt, await call('Fail', first)]).toEqual([1, { dead: false }]);
    expect(await takeData({ waitMs: 7_000 })).toEqual([]);
    expect(await call('Fail', { ...(await takeOne(policy)), error: 'KeyError' })).toEqual({ dead: true });
    expect(await synod.queues.peek(queue)).toMatchObject([{ state: 'dead', attempts: 2, error: 'KeyError' }]);
    expect(await refusal(call('GetResult', { queue, id: 'm' }))).toMatch(/^failed-precondition.*KeyError$/);
  }),
);

it(
  'takes alone make a dead letter of a message whose workers fall silent, and delete it when it is old',
  withQueue(async ({ call, synod }, { takeOne, takeData, enqueue }) => {
    await call('ConfigureQueue', { queue, changes: '{"deadLetterTtlMs":10000}' });
    await enqueue('1', { attemptsMax: 1 });
    await takeOne({ leaseMs: 1_000 });
    expect(await takeData({ waitMs: 5_000 })).toEqual([]);
    expect(await call('GetQueue', { queue })).toMatchObject({ dead: 1, running: 0 });
    await takeData({ waitMs: 10_000 });
    expect(await synod.queues.peek(queue)).toEqual([]);
  }),
);

it(
  'a limit on the concurrency counts the messages of SDK workers and of takes together',
  withQueue(async ({ call, synod, pass }, { take, takeData, enqueue }) => {
    await call('ConfigureQueue', { queue, changes: '{"concurrency":3}' });
    for (let n = 0; n < 6; n++) await enqueue(String(n));
    const [first] = await take();
    let started = 0;
    synod.queues.work(queue, { concurrency: 1 }, () => new Promise(() => started++));
    await pass(1_000);
    expect([started, (await takeData()).length, await takeData({ waitMs: 3_000 })]).toEqual([1, 1, []]);
    await call('Acknowledge', { queue, receipt: first?.receipt ?? '' });
    expect(await takeData()).toHaveLength(1);
  }),
);

it(
  'takes obey a pause and a rate',
  withQueue(async ({ call }, { takeData, enqueue }) => {
    for (let n = 0; n < 5; n++) await enqueue(String(n));
    const changes = '{"rate":{"max":2,"perMs":10000}}';
    expect(await call('ConfigureQueue', { queue, changes, paused: true })).toEqual({
      settings: '{"paused":true,"rate":{"max":2,"perMs":10000}}',
    });
    expect(await takeData({ waitMs: 3_000 })).toEqual([]);
    await call('ConfigureQueue', { queue, paused: false });
    const counts = [await takeData(), await takeData({ waitMs: 8_000 }), await takeData({ waitMs: 8_000 })];
    expect(counts.map(({ length }) => length)).toEqual([2, 0, 2]);
    expect(await refusal(call('ConfigureQueue', { queue, changes: '{"concurency":1}' }))).toContain('has no field');
  }),
);

it.each([{}, { namespace: 'staging' }])('groups, priorities, ids and cancels hold for the caller %j', (caller) =>
  onBench(async ({ call }) => {
    const message = (data: string, options: storeV1.NewMessage) => ({ enqueue: { queue, data, ...options } });
    const then = [
      message('1', { group: 'g' }),
      message('2', { group: 'g' }),
      message('3', { id: 'x', priority: -1 }),
      message('4', { id: 'x' }),
      message('5', { id: 'y' }),
      { cancel: { queue, id: 'y' } },
    ];
    const { results } = await call('Execute', { then }, caller);
    expect(results.slice(3)).toMatchObject([{ enqueued: { id: 'x', duplicate: true } }, {}, { cancelled: true }]);
    const take = async () => (await call('Take', { queue, count: 10 }, caller)).messages;
    const first = await take();
    expect(first).toMatchObject([{ data: '3' }, { data: '1', group: 'g' }]);
    await call('Acknowledge', { queue, receipt: first[1]?.receipt ?? '' }, caller);
    expect((await call('Take', { queue }, { namespace: 'other' })).messages).toEqual([]);
    expect(await take()).toMatchObject([{ data: '2' }]);
  })(),
);

it(
  'a take of large messages leases only what fits into its answer, and frees the others at once',
  withQueue(async ({ synod }, { takeData, enqueue }) => {
    for (let n = 0; n < 5; n++) await enqueue(`"${'x'.repeat((1 << 20) - 2)}"`);
    expect(await takeData({ requestId: 'r' })).toHaveLength(2);
    expect(await synod.queues.counts(queue)).toMatchObject({ running: 2 });
    expect(await takeData()).toHaveLength(2);
  }),
);

it(
  'a message whose data is gone fails its attempts, and does not block the queue',
  withQueue(async ({ synod }, { takeData, enqueue }) => {
    await enqueue(`"${'x'.repeat(5_000)}"`, { attemptsMax: 1 });
    await synod.stored.kv.deleteRange(`synod/queues/${queue}/data/`);
    expect(await takeData({ waitMs: 2_000 })).toEqual([]);
    expect((await synod.queues.peek(queue))[0]?.error).toContain('the data of the message is missing');
  }),
);

it(
  'a take whose caller has left gets no message',
  withQueue(async ({ pass }, { take, takeOne, enqueue }) => {
    const leaving = new AbortController();
    const left = refusal(take({ waitMs: 20_000 }, { signal: leaving.signal }));
    await pass(1_000);
    leaving.abort(new Error('gone'));
    expect(await left).toContain('gone');
    await enqueue('1');
    expect(await takeOne({ waitMs: 0 })).toMatchObject({ attempt: 1 });
  }),
);

it(
  'a wait ends before the deadline of its call, and an outage is no empty queue',
  withQueue(async ({ cluster }, { take }) => {
    const startUs = cluster.time.monotonicUs();
    expect(await take({ waitMs: 50_000 }, { deadlineMs: 5_000 })).toEqual([]);
    expect(Math.floor((cluster.time.monotonicUs() - startUs) / 1e6)).toBe(4);
    cluster.leaders.clear();
    expect(await refusal(take({ waitMs: 1_000 }, { deadlineMs: 5_000 }))).toMatch(/^unavailable/);
  }),
);

it(
  'takes run the schedules of their queue, also when no SDK client is left',
  withQueue(async ({ synod }, { takeOne }) => {
    await synod.queues.schedule('tick', { cron: '*/10 * * * * *', queue, data: 'tick' });
    await synod.close();
    expect(await takeOne()).toMatchObject({ data: '"tick"' });
  }),
);

it(
  "a due time is judged by the members' clocks, and not by that of the coordinator",
  onBench(async ({ call, cluster, pass }) => {
    const enqueue = (runAtMs: number): Promise<string> =>
      refusal(call('Enqueue', { message: { queue: 'mail', data: '1', runAtMs } }));
    await pass(60_000);
    cluster.time.stepWall(-cluster.time.wallMs());
    expect(await enqueue(30_000)).toBe('no error');
    cluster.oracleAheadMs = 3_600_000;
    expect(await enqueue(600_000)).toMatch(/^failed-precondition: .* 3600 s ahead of its members' clocks/);
  }),
);
