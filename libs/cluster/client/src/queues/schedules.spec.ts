import { aQueue } from '../testing/memory-queues';
import { QueueKeys } from './layout';
import { encodeSchedule } from './scheduler';

const HOUR_MS = 3_600_000;

it.each([
  ['latest', 1],
  ['all', 250],
] as const)('a change of times first enqueues the due runs by the rule %s', async (missed, count) => {
  const { synod, queues, settle, pass, nowMs, peek } = aQueue();
  await pass(250 * HOUR_MS);
  const hourMs = Math.floor((await nowMs()) / HOUR_MS) * HOUR_MS;
  const row = { name: 's', cron: '@hourly', timeZone: 'UTC', missed, data: '1', nextAtMs: hourMs - 249 * HOUR_MS };
  await settle(synod.kv.put('synod/schedules/s', 'mail'));
  await settle(synod.kv.put(new QueueKeys('mail').schedule('s'), encodeSchedule(row)));
  expect(await settle(queues.schedule('s', { cron: '@yearly', queue: 'mail' }))).toMatchObject({ cron: '@yearly' });
  const times = (await peek()).map(({ enqueuedAtMs }) => enqueuedAtMs);
  expect(times).toEqual(Array.from({ length: count }, (_, index) => hourMs - (count - 1 - index) * HOUR_MS));
});
