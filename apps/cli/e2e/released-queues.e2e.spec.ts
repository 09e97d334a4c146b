import { eventually } from '@synod/harness';
import { connect, type Message, type Synod } from '@synod/sdk';
import { releasedSdk } from './released-sdk';
import { Place, type Up } from './test-cluster';

/** Distance of the storage node's HTTP port from the first port of a cluster. */
const STORAGE_HTTP_OFFSET = 1_121;

let place: Place;
let up: Up;
let synod: Synod;
/** Connection of the first SDK with queues. */
let released: Synod;

beforeAll(async () => {
  place = await Place.find();
  up = place.up(['--single', '--shards=16']);
  await up.ready();
  const options = { endpoints: [place.endpoint] };
  synod = await connect(options);
  released = await releasedSdk(place.folder).connect(options);
});

afterAll(async () => {
  await Promise.all([synod.close(), released.close()]);
  up.kill('SIGTERM');
  await up.ended();
  await place.remove();
});

it('the metrics count the messages and dead letters of the released SDK, and a new worker runs them and its schedule', async () => {
  const { queues } = released;
  await queues.enqueue('kept', 'dead');
  const failing = queues.work('kept', { attemptsMax: 1, onError: () => undefined }, () =>
    Promise.reject(new Error('no')),
  );
  await eventually('a dead letter', async () => (await queues.counts('kept')).dead === 1);
  await failing.close();
  await queues.enqueue('kept', 'waiting', { id: 'a', group: 'g' });
  const url = `http://127.0.0.1:${Number(place.endpoint.split(':')[1]) + STORAGE_HTTP_OFFSET}/metrics`;
  await eventually('the metrics', async () => {
    const text = await (await fetch(url)).text();
    return text.match(/^synod_queue_messages\{.*queue="kept",state="(waiting|dead)".*\} 1$/gm)?.length === 2;
  });
  await queues.schedule('yearly', { cron: '@yearly', queue: 'kept', data: 'scheduled' });
  await synod.queues.retry('kept');
  await synod.queues.trigger('yearly');
  const ran: unknown[] = [];
  synod.queues.work('kept', ({ data }) => ran.push(data));
  await eventually('three messages', () => ran.length === 3);
  expect(ran).toEqual(['waiting', 'dead', 'scheduled']);
});

it('released and new workers share a queue, and only a new one takes a message with a result', async () => {
  const counts = { released: 0, new: 0 };
  const handlerOf =
    (name: keyof typeof counts) =>
    async ({ data, transaction }: Message<number>): Promise<void> => {
      counts[name]++;
      await eventually('both workers', () => counts.released > 0 && counts.new > 0);
      await transaction((tx) => {
        tx.increment(`done/${data}`);
        return name;
      });
    };
  const { id } = await synod.queues.enqueue('shared', 0, { resultTtlMs: 60_000 });
  released.queues.work('shared', { concurrency: 2 }, handlerOf('released'));
  for (let n = 1; n < 30; n += 2) {
    await released.queues.enqueue('shared', n, { group: 'g' });
    await synod.queues.enqueue('shared', n + 1, { id: `m${n}`, priority: n % 3, limitKey: 'ann' });
  }
  synod.queues.work('shared', { concurrency: 2 }, handlerOf('new'));
  await eventually('an empty queue', async () => (await synod.queues.peek('shared')).length === 0);
  expect((await synod.kv.entries('done/').toArray()).map(({ value }) => value)).toEqual(Array(31).fill('1'));
  expect(await synod.queues.result('shared', id)).toBe('new');
});

it('a pause shuts an idle released worker out with an error, until the queue is resumed', async () => {
  const ran: unknown[] = [];
  const errors: unknown[] = [];
  released.queues.work('paused', { onError: (error) => errors.push(error) }, ({ data }) => ran.push(data));
  await synod.queues.enqueue('paused', 1);
  await eventually('the first message', async () => (await synod.queues.peek('paused')).length === 0);
  await synod.queues.pause('paused');
  await eventually('an error', () => errors.length > 0);
  expect(String(errors[0])).toContain('upgrade synod in this process');
  await synod.queues.enqueue('paused', 2);
  const before = errors.length;
  await eventually('two more tries', () => errors.length >= before + 2);
  expect(ran).toEqual([1]);
  await synod.queues.resume('paused');
  await eventually('the second message', () => ran.length === 2);
});

it('a released worker reports a schedule that skips runs, and goes on with its messages', async () => {
  const ran: unknown[] = [];
  const errors: unknown[] = [];
  // The connection that creates a schedule also runs it, until it closes.
  const creator = await connect({ endpoints: [place.endpoint] });
  await creator.queues.schedule('skips', { cron: '* * * * * *', queue: 'skipping', overlap: 'skip' });
  await creator.close();
  const earlierRuns = (await synod.queues.peek('skipping')).map(({ data }) => data);
  released.queues.work('skipping', { onError: (error) => errors.push(error) }, ({ data }) => ran.push(data));
  await eventually('an error', () => errors.length > 0);
  expect(String(errors[0])).toContain('upgrade synod in this process');
  await synod.queues.enqueue('skipping', 1);
  await eventually('the message', () => ran.includes(1));
  expect(ran).toEqual([...earlierRuns, 1]);
});
