// @ts-check
import assert from 'node:assert/strict';
import path from 'node:path';
import { credentials, makeGenericClientConstructor } from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { TEN_YEARS_MS } from './keys.mjs';
import { until } from './release.mjs';

/** @import { MessageOptions } from '@synod/sdk' */
/** @import { Keys } from './keys.mjs' */
/** @import { Release, Synod } from './release.mjs' */

/** Time until the schedule `soon` is due. The recorder ends before that time, and the test begins after it. */
const SOON_MS = 20 * 60_000;

/** Stack that the dead letter keeps. The real one would name the recorder's folder. */
const STACK = 'Error: no such address\n    at sendMail (mail.js:7:9)';
const HOUR_MS = 3_600_000;
/** Fields that plain JSON cannot hold. */
export const TYPED = { at: new Date(Date.UTC(2026, 0, 1)), cents: 2n ** 60n + 1n, photo: Uint8Array.of(0, 255) };

/**
 * Leaves messages in each state in the queue `mail`, and returns them.
 * @param {Release} release
 * @param {Synod} synod
 */
export async function writeQueues(release, { queues }) {
  /** @type {{ id: string, state: string, data: unknown, group: string | undefined }[]} */
  const messages = [];
  /** @type {(state: string, data: unknown, options?: MessageOptions) => Promise<unknown>} */
  const enqueue = async (state, data, options = {}) =>
    messages.push({ id: (await queues.enqueue('mail', data, options)).id, state, data, group: options.group });
  const hasResults = release.isAtLeast('0.3.0');
  const result = release.isAtLeast('0.6.0') ? TYPED : 'sent';

  await queues.enqueue('mail', 'succeeds', { id: 'done', ...(hasResults && { resultTtlMs: 24 * HOUR_MS }) });
  await enqueue('dead', 'fails', { id: 'dead' });
  const worker = queues.work('mail', { attemptsMax: 1, onError() {} }, ({ data }) => {
    if (data === 'fails') throw Object.assign(new Error('no such address'), { stack: STACK });
    return result;
  });
  await until('a dead letter', async () => {
    const { dead, waiting, running } = await queues.counts('mail');
    return dead === 1 && waiting + running === 0;
  });
  await worker.close();

  await enqueue('running', 'hangs', { id: 'running' });
  // This worker has one slot, so it takes no further message.
  await new Promise((started) => {
    queues.work('mail', { timeoutMs: HOUR_MS, onError() {} }, () => new Promise(() => started(undefined)));
  });
  await enqueue('waiting', { to: '杭州' }, { id: 'waiting' });
  await enqueue('waiting', 'large '.repeat(1_000));
  for (const step of [1, 2, 3]) await enqueue('waiting', { step }, { group: 'ada' });
  await enqueue('delayed', 'later', { id: 'delayed', delayMs: TEN_YEARS_MS });
  if (!hasResults) return { messages };
  await enqueue('waiting', 'urgent', { priority: -1, limitKey: 'tenant' });
  if (release.isAtLeast('0.6.0')) await enqueue('waiting', TYPED);
  const settings = await queues.configure('limited', { concurrency: 2, rate: { max: 100, perMs: 1_000 } });
  await queues.pause('limited');
  return { messages, result, limited: { ...settings, paused: true } };
}

/**
 * Declares schedules of messages and of a job, and returns them.
 * @param {Synod} synod
 * @param {object} data data of the schedule `soon`
 */
export async function writeSchedules({ queues }, data = { days: 1 }) {
  const soon = new Date(Date.now() + SOON_MS);
  const cron = `${soon.getUTCMinutes()} ${soon.getUTCHours()} ${soon.getUTCDate()} ${soon.getUTCMonth() + 1} *`;
  const job = { program: 'wordcount', input: 'store:text/', output: 'store:scheduled/{time}/' };
  return [
    await queues.schedule('leap-day', { cron: '0 3 29 2 *', timeZone: 'Asia/Shanghai', job }),
    await queues.schedule('soon', { cron, queue: 'reports', data }),
  ];
}

/**
 * Sends requests with ids over plain gRPC. One of them takes a message, whose receipt stays open.
 * @param {Release} release
 * @param {Keys} keys
 */
export async function writeRequests(release, keys) {
  const includeDirs = [path.join(release.checkout, 'protos')];
  const definitions = loadSync('synod/store/v1/store.proto', { includeDirs, longs: String });
  const service = /** @type {import('@grpc/grpc-js').ServiceDefinition} */ (definitions['synod.store.v1.Store']);
  const Store = makeGenericClientConstructor(service, 'Store');
  const store = new Store(release.addressOf('txn-coordinator-1'), credentials.createInsecure());
  const requests = {
    Execute: { requestId: 'sale', then: [{ increment: { key: 'sold' } }] }, // oxlint-disable-line unicorn/no-thenable -- a field of the proto
    Enqueue: { requestId: 'order', message: { queue: 'orders', data: '"tea"' } },
    Take: { requestId: 'take', queue: 'orders', waitMs: 20_000, leaseMs: HOUR_MS },
  };
  const answered = [];
  for (const [method, request] of Object.entries(requests)) {
    const call = store[method] ?? assert.fail();
    /** @type {unknown} */
    const answer = await new Promise((resolve, reject) => {
      /** @type {import('@grpc/grpc-js').requestCallback<unknown>} */
      const done = (error, response) => (error ? reject(error) : resolve(response));
      call.call(store, request, done);
    });
    answered.push({ method, request, answer });
  }
  store.close();
  keys.values.set('sold', '1');
  return answered;
}
