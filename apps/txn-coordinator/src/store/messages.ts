import { integerFromWire, type storeV1 } from '@synod/messages';
import { parseRecord } from '@synod/records';
import {
  checkName,
  ID_BYTES_MAX,
  JsonText,
  PermanentError,
  QUEUE_RANGES,
  type QueueChanges,
  RetryLaterError,
  type TakenMessage,
} from '@synod/sdk';
import { invalid, PAGE_BYTES_MAX, type Plan, type Step, type StoreCall } from './plan';
import type { Once } from './request-ids';
import type { CallRights } from './rights';

export const TAKE_COUNT_MAX = 100;
/** Longest wait. The server ends every call after a minute. */
export const WAIT_MS_MAX = 50_000;
/** Time before the caller's deadline at which a wait ends, so that the answer still arrives. */
const ANSWER_MS = 1_000;
const SETTINGS = ['concurrency', 'rate', 'perKey', 'deadLetterTtlMs'];

/** Checked enqueue, which can run in a transaction or by itself. */
export interface EnqueueStep extends Step<storeV1.Enqueued> {
  readonly runAlone: Plan<storeV1.Enqueued>;
}

export function enqueueStep(message: storeV1.NewMessage__Output, rights: CallRights): EnqueueStep {
  const { queue, id, replace, group, priority, limitKey, resultTtlMs } = message;
  // These options make the enqueue read the queue.
  rights.checkQueue((id ?? group ?? resultTtlMs) === undefined ? 'append' : 'write', queue);
  if (message.idTtlMs !== undefined && id === undefined) throw invalid('id_ttl_ms needs an id');
  const runAtMs = numberIn(message, 'runAtMs');
  if (runAtMs !== undefined && message.delayMs !== undefined) throw invalid('set delay_ms or run_at_ms, not both');
  if (limitKey !== undefined) checkName(limitKey, 'limit_key', ID_BYTES_MAX);
  const data = new JsonText(message.data, 'data');
  const options = {
    ...{ id, replace, group, priority, limitKey },
    attemptsMax: numberIn(message, 'attemptsMax'),
    backoffMs: numberIn(message, 'backoffMs'),
    idTtlMs: numberIn(message, 'idTtlMs'),
    delayMs: numberIn(message, 'delayMs'),
    runAt: runAtMs === undefined ? undefined : new Date(runAtMs),
    resultTtlMs: numberIn(message, 'resultTtlMs'),
  };
  return {
    writes: true,
    run: (tx, call) => call.queues.enqueue(tx, queue, data, options, call.limits),
    runAlone: (call) => call.synod.queues.enqueue(queue, data, { ...options, ...call.limits() }),
  };
}

export function cancelStep({ queue, id }: storeV1.MessageId__Output, rights: CallRights): Step {
  rights.checkQueue('write', queue);
  return {
    writes: true,
    run: async (tx, call) => ({ cancelled: await call.queues.cancel(tx, queue, id, call.limits) }),
  };
}

export function take(
  request: storeV1.TakeRequest__Output,
  rights: CallRights,
  once: Once<storeV1.TakeResponse>,
): Plan<storeV1.TakeResponse> {
  const { queue, count, waitMs } = request;
  rights.checkQueue('write', queue);
  if (count > TAKE_COUNT_MAX) throw invalid(`count is ${count}: at most ${TAKE_COUNT_MAX}`);
  checkWait(waitMs);
  const options = {
    count: count || 1,
    bytesMax: PAGE_BYTES_MAX,
    leaseMs: numberIn(request, 'leaseMs'),
    attemptsMax: numberIn(request, 'attemptsMax'),
    backoffMs: numberIn(request, 'backoffMs'),
  };
  return async (call) => {
    rights.noteEffect('none');
    const earlier = await once.earlierAnswer(call);
    if (earlier !== undefined) return earlier;
    const wait = { ...options, waitMs: waitWithin(call, waitMs) };
    const taken = await call.queues.take(queue, wait, call.limits, async (lease) => {
      rights.noteEffect('possible');
      const answer = await once.commit(call, async (tx) => {
        const messages = await lease(tx);
        return messages && { messages };
      });
      return answer?.messages as TakenMessage[] | undefined;
    });
    return { messages: taken };
  };
}

export function extend({ queue, receipt }: storeV1.ExtendRequest__Output, rights: CallRights): Plan<object> {
  rights.checkQueue('write', queue);
  return async ({ queues, limits }) => {
    await queues.transaction((tx) => queues.extend(tx, queue, receipt), limits());
    return {};
  };
}

export function acknowledgeStep(
  { queue, receipt, result }: storeV1.Acknowledgement__Output,
  rights: CallRights,
): Step<object> {
  rights.checkQueue('write', queue);
  const value = result === undefined ? undefined : new JsonText(result, 'result');
  return {
    writes: true,
    run: async (tx, call) => {
      await call.queues.acknowledge(tx, queue, receipt, value, call.limits);
      return {};
    },
  };
}

export function failStep(request: storeV1.FailRequest__Output, rights: CallRights): Step<storeV1.FailResponse> {
  const { queue, receipt, error: text, permanent, delayMs, giveBack } = request;
  rights.checkQueue('write', queue);
  if (permanent && (giveBack || delayMs !== undefined)) throw invalid('permanent excludes delay_ms and give_back');
  const error = permanent
    ? new PermanentError(text)
    : new RetryLaterError(text, { delayMs: numberIn(request, 'delayMs'), countAttempt: !giveBack });
  // The queue keeps an error's stack, and that of the coordinator says nothing about the worker.
  error.stack = text;
  return {
    writes: true,
    run: async (tx, call) => ({ dead: (await call.queues.fail(tx, queue, receipt, error)) === 'dead' }),
  };
}

export function getResult(
  { queue, id, waitMs }: storeV1.GetResultRequest__Output,
  rights: CallRights,
): Plan<storeV1.GetResultResponse> {
  rights.checkQueue('read', queue);
  checkWait(waitMs);
  return async (call) => {
    const result = await call.queues.result(queue, id, waitWithin(call, waitMs), call.limits, call.reserve);
    return result === undefined ? {} : { result };
  };
}

export function configureQueue(
  { queue, changes: text, paused }: storeV1.ConfigureQueueRequest__Output,
  rights: CallRights,
): Plan<storeV1.ConfigureQueueResponse> {
  rights.checkQueue('write', queue);
  const changes: QueueChanges = text === undefined ? {} : parseRecord(text, 'changes');
  const other = Object.keys(changes).find((field) => !SETTINGS.includes(field));
  if (other !== undefined) throw invalid(`changes has no field ${other}; its fields are ${SETTINGS.join(', ')}`);
  return async ({ queues, limits }) => ({
    settings: JSON.stringify(await queues.configure(queue, changes, paused, limits)),
  });
}

export function getQueue(
  { queue }: storeV1.GetQueueRequest__Output,
  rights: CallRights,
): Plan<storeV1.GetQueueResponse> {
  rights.checkQueue('read', queue);
  return async ({ synod: { queues }, limits }) => {
    const [settings, counts] = await Promise.all([queues.settings(queue, limits()), queues.counts(queue, limits())]);
    const { waiting, delayed, running, dead, lagMs, capped } = counts;
    return { settings: JSON.stringify(settings), waiting, delayed, running, dead, lagMs, capped };
  };
}

/** Returns an optional number of a request. An error names the field as the proto does. */
function numberIn(
  request: { readonly [Name in keyof typeof QUEUE_RANGES]?: string | number },
  name: keyof typeof QUEUE_RANGES,
): number | undefined {
  const field = request[name];
  if (field === undefined) return undefined;
  const [min, max] = QUEUE_RANGES[name];
  return integerFromWire(field, name.replaceAll(/[A-Z]/g, '_$&').toLowerCase(), min, max);
}

function checkWait(waitMs: number): void {
  if (waitMs > WAIT_MS_MAX) throw invalid(`wait_ms is ${waitMs}: at most ${WAIT_MS_MAX}`);
}

function waitWithin(call: StoreCall, waitMs: number): number {
  return Math.max(0, Math.min(waitMs, Math.floor(call.limits().timeoutMs) - ANSWER_MS));
}
