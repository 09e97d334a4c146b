import { type CollectionOutput, OUTPUT_MODES } from '@synod/engine';
import type { JobId } from '@synod/mapreduce';
import { jobRowKey } from '@synod/messages';
import { checkWriter, CollectionReader, Layout } from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { BufferedTransaction, StoreClient } from '@synod/store-client';
import { refuseTakenOutput } from './taken-output';

// Invariant `no-write-after-the-end`: each transaction of an attempt reads the job's row, and writes only if the row exists.

/** Choices for opening an output. By default, its results may replace what it holds. */
export interface Opening {
  readonly mode?: keyof typeof OUTPUT_MODES;
  /** Prefix that must have no keys, unless the output is open already. */
  readonly emptyPrefix?: Buffer | undefined;
}

/**
 * Opens a job's output in the store by creating the job's row. A deposed master cannot reopen an output after the new leader has closed it:
 * - If the new leader closes the output before this transaction reads the row, `confirm` throws.
 * - Otherwise, this transaction either commits before the output is closed, or aborts with a conflict.
 * @param confirm throws if another master has taken over
 */
export function openOutput(
  client: StoreClient,
  job: JobId,
  confirm: () => Promise<void>,
  { mode = 'merged', emptyPrefix }: Opening = {},
): Promise<void> {
  return transact(client, async (transaction) => {
    if ((await transaction.get(jobRowKey(job))) !== undefined) return;
    // The job's row is missing in this snapshot, so no key in it is a result of the job.
    if (emptyPrefix !== undefined) await refuseTakenOutput(client, emptyPrefix, transaction.readTs);
    await confirm();
    transaction.put(jobRowKey(job), OUTPUT_MODES[mode]);
  });
}

/** Refuses a collection that cannot take records, so that the job fails before its maps run. */
export async function checkCollection(client: StoreClient, { collection, raw }: CollectionOutput): Promise<void> {
  const layout = new Layout(collection);
  const mayExist = await client.spans.exists();
  const row = mayExist ? await transact(client, (transaction) => transaction.getRow(layout.prefix)) : undefined;
  if (row === undefined)
    throw layout.error('not-found', 'it does not exist; declare it with synod.collection() before a job writes it', {
      reason: 'collection-not-found',
    });
  const definition = new CollectionReader(layout).definitionIn(row);
  if (raw !== true) checkWriter({ layout }, definition);
}

/** Deletes the row of a job, and then the rows of its tasks. */
export async function closeOutput(client: StoreClient, job: JobId): Promise<void> {
  const prefix = jobRowKey(job);
  // Even the deletion of a missing row makes a new version, which aborts an unfinished `openOutput`.
  await remove(client, [{ key: prefix }]);
  for (;;) {
    const { rows, after } = await transact(client, (transaction) => transaction.scan({ prefix }));
    await remove(client, rows);
    if (after === undefined) return;
  }
}

function remove(client: StoreClient, rows: readonly { readonly key: Buffer }[]): Promise<void> {
  return transact(client, async (transaction) => rows.forEach(({ key }) => transaction.delete(key)));
}

/**
 * Runs a transaction. If the transaction expires, for example during a long pause of the master, throws `unavailable` instead of `expired`,
 * so that the master retries.
 */
export async function transact<T>(
  client: StoreClient,
  work: (transaction: BufferedTransaction) => Promise<T>,
): Promise<T> {
  try {
    return (await client.transactions.run(work)).value;
  } catch (cause) {
    if (cause instanceof SynodError && cause.kind === 'expired')
      throw new SynodError('unavailable', cause.message, { cause });
    throw cause;
  }
}
