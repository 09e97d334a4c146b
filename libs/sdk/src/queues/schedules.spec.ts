import { QueueKeys } from '@synod/queues';
import { aQueue } from '../testing/memory-queues';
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
  await settle(synod.stored.kv.put('synod/schedules/s', 'mail'));
  await settle(synod.stored.kv.put(new QueueKeys('mail').schedule('s'), encodeSchedule(row)));
  expect(await settle(queues.schedule('s', { cron: '@yearly', queue: 'mail' }))).toMatchObject({ cron: '@yearly' });
  const times = (await peek()).map(({ enqueuedAtMs }) => enqueuedAtMs);
  expect(times).toEqual(Array.from({ length: count }, (_, index) => hourMs - (count - 1 - index) * HOUR_MS));
});

it('a schedule that skips has one run at a time, also if it is declared again, and goes on after a dead letter', async () => {
  const { queues, settle, pass, peek } = aQueue();
  for (let count = 0; count < 2; count++) {
    await settle(queues.schedule('s', { cron: '* * * * * *', queue: 'mail', overlap: 'skip' }));
    await pass(5_000);
  }
  expect(await peek()).toHaveLength(1);
  queues.work('mail', { attemptsMax: 1 }, () => Promise.reject(new Error('down')));
  await pass(5_000);
  expect((await peek()).length).toBeGreaterThan(3);
});

it('a schedule moves to another queue only after it was removed', async () => {
  const { queues, settle } = aQueue();
  const declare = (queue: string) => settle(queues.schedule('s', { cron: '@yearly', queue }));
  const first = await declare('mail');
  await expect(declare('other')).rejects.toMatchObject({ kind: 'already-exists' });
  expect(await settle(queues.schedules())).toEqual([first]);
  await settle(queues.unschedule('s'));
  expect(await declare('other')).toMatchObject({ queue: 'other' });
});

it('a trigger enqueues a run at once, and keeps the next due time', async () => {
  const { queues, settle, peek } = aQueue();
  const schedule = await settle(queues.schedule('s', { cron: '@yearly', queue: 'mail', data: 7 }));
  const id = await settle(queues.trigger('s'));
  expect(await peek()).toMatchObject([{ id, data: 7, state: 'waiting' }]);
  expect(await settle(queues.schedules())).toEqual([schedule]);
  await expect(settle(queues.trigger('other'))).rejects.toMatchObject({ kind: 'not-found' });
});

it('a worker runs the schedules that it finds and those that come later, beside one that it cannot read', async () => {
  const { synod, queues, settle, pass, nowMs } = aQueue();
  const row = { timeZone: 'UTC', missed: 'all', nextAtMs: await nowMs() } as const;
  const save = (name: string, cron = '@yearly'): Promise<void> =>
    settle(
      synod.stored.kv.put(
        new QueueKeys('mail').schedule(name),
        encodeSchedule({ ...row, name, cron, data: `"${name}"` }),
      ),
    );
  // They are more than a scheduler fires at a time.
  const names = Array.from({ length: 40 }, (_, index) => `s${index}`);
  await save('broken', 'no cron line');
  for (const name of names) await save(name);
  const [ran, errors]: [unknown[], unknown[]] = [[], []];
  queues.work('mail', { onError: (error) => void errors.push(error) }, ({ data }) => void ran.push(data));
  await pass(10_000);
  await save('later');
  await pass(10_000);
  expect(ran.sort()).toEqual(['later', ...names].sort());
  expect(errors.length).toBeGreaterThan(1);
  expect(errors.length).toBeLessThan(40);
});
