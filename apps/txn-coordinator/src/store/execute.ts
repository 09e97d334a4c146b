import { type storeV1, TRANSACTION_BYTES_MAX } from '@synod/messages';
import { SynodError, tooLarge } from '@synod/runtime';
import type { StoreTransaction } from '@synod/sdk';
import { explained } from './errors';
import { deleteStep, getStep, incrementStep, keyCondition, putStep } from './keys';
import { acknowledgeStep, cancelStep, enqueueStep } from './messages';
import { ANSWER_BYTES_MAX, invalid, type Plan, type Step, type StoreCall } from './plan';
import { getRecordStep, recordCondition, writeRecordStep } from './records';
import { answerTooLarge, type Once } from './request-ids';
import type { CallRights } from './rights';

export const STEPS_MAX = 1_000;
/** Number of steps whose reads travel together. */
const PREFETCH_STEPS = 32;
/** Size of the values that one list may read. The transaction keeps them in memory. */
export const READ_BYTES_MAX = 2 * TRANSACTION_BYTES_MAX;

/** Step with its place in the request, such as `then[2]`. */
type Named<Result> = Step<Result> & { readonly name: string; readonly item: object };

/** Checks both lists of operations, so that a denial reveals nothing about stored data. */
export function execute(
  request: storeV1.ExecuteRequest__Output,
  rights: CallRights,
  once: Once<storeV1.ExecuteResponse>,
): Plan<storeV1.ExecuteResponse> {
  const conditions = stepsOf('conditions', request.conditions, (each) => conditionStep(each, rights));
  const then = stepsOf('then', request.then, (each) => operationStep(each, rights));
  const otherwise = stepsOf('else', request.else, (each) => operationStep(each, rights));
  const all = [...conditions, ...then, ...otherwise];
  if (all.length === 0) throw invalid('the transaction has no conditions and no operations');
  return (call) => {
    const work = async (tx: StoreTransaction): Promise<storeV1.ExecuteResponse> => {
      const succeeded = (await runAll(conditions, tx, call, () => 0)).every(Boolean);
      return { succeeded, results: await runAll(succeeded ? then : otherwise, tx, call, sizeOf) };
    };
    return all.some(({ writes }) => writes) ? once.commit(call, work) : call.transaction(work);
  };
}

function stepsOf<T extends object, Result>(
  list: string,
  items: readonly T[],
  stepOf: (item: T) => Step<Result>,
): Named<Result>[] {
  if (items.length > STEPS_MAX) throw tooLarge(`${list} has ${items.length} entries: at most ${STEPS_MAX}`);
  return items.map((item, index) => {
    const name = `${list}[${index}]`;
    try {
      return { ...stepOf(item), name, item };
    } catch (error) {
      throw explained(error, item, name);
    }
  });
}

function conditionStep(condition: storeV1.Condition__Output, rights: CallRights): Step<boolean> {
  const { subject, key, record } = condition;
  if (subject === 'key' && key !== undefined) return keyCondition(key, condition, rights);
  if (record) return recordCondition(record, condition, rights);
  throw invalid('a condition needs one of key and record');
}

function operationStep(operation: storeV1.Operation__Output, rights: CallRights): Step {
  const given = operation as { [Kind in keyof typeof operation]-?: NonNullable<(typeof operation)[Kind]> };
  switch (operation.kind) {
    case 'get':
      return getStep(given.get, rights);
    case 'put':
      return putStep(given.put, rights);
    case 'delete':
      return deleteStep(given.delete, rights);
    case 'increment':
      return incrementStep(given.increment, rights);
    case 'getRecord':
      return getRecordStep(given.getRecord, rights);
    case 'writeRecord':
      return answering(writeRecordStep(given.writeRecord, rights), (written) => ({ written }));
    case 'enqueue':
      return answering(enqueueStep(given.enqueue, rights), (enqueued) => ({ enqueued }));
    case 'cancel':
      return cancelStep(given.cancel, rights);
    case 'acknowledge':
      return acknowledgeStep(given.acknowledge, rights);
    default:
      throw invalid('the operation is empty, or of a kind that this coordinator does not know');
  }
}

function answering<T>(step: Step<T>, resultOf: (value: T) => storeV1.Result): Step {
  return { ...step, run: async (tx, call) => resultOf(await step.run(tx, call)) };
}

/** Runs steps in their order. Stops as soon as they have read or returned too much. */
async function runAll<Result>(
  steps: readonly Named<Result>[],
  tx: StoreTransaction,
  call: StoreCall,
  resultSize: (result: Result) => number,
): Promise<Result[]> {
  const results: Result[] = [];
  let [readBytes, resultBytes] = [0, 0];
  for (let start = 0; start < steps.length; start += PREFETCH_STEPS) {
    const part = steps.slice(start, start + PREFETCH_STEPS);
    const prefetching = part.map(async (step) => step.prefetch?.(tx, call) ?? 0);
    // A step meets the error of its prefetch again, after those of the earlier steps. In an overload, nothing is read again.
    for (const read of await Promise.allSettled(prefetching)) {
      if (read.status === 'fulfilled') readBytes += read.value;
      else if (read.reason instanceof SynodError && read.reason.kind === 'overloaded') throw read.reason;
    }
    if (readBytes > READ_BYTES_MAX) throw tooLarge(`the transaction reads over ${READ_BYTES_MAX} bytes`);
    for (const step of part) {
      try {
        results.push(await step.run(tx, call));
      } catch (error) {
        throw explained(error, step.item, step.name);
      }
      resultBytes += resultSize(results.at(-1) as Result);
      if (resultBytes > ANSWER_BYTES_MAX) throw answerTooLarge();
    }
  }
  return results;
}

/** Returns a lower bound. */
function sizeOf({ entry, record, written }: storeV1.Result): number {
  return (entry?.text ?? entry?.bytes ?? record?.json ?? written?.json ?? '').length;
}
