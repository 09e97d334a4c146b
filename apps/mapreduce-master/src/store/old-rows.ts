// Invariant `replace-leaves-only-results`: when a job that replaces a prefix or a collection succeeds, the output has lost every row that
// the job has not written, and none that it has.
//
// The tasks write as in a merge, and list their keys. The master then walks through the output, and deletes the rows that no list has.
// The walk keeps no state, so the next master simply repeats it.
import { hash } from 'node:crypto';
import { decodeKeyList, keyListPrefix, keyName, listedName } from '@synod/engine';
import type { JobId } from '@synod/mapreduce';
import { collectionOf, jobRowKey, type Row } from '@synod/messages';
import { checkSameKey, CollectionReader, Layout } from '@synod/records';
import { successor, SynodError } from '@synod/runtime';
import { type BufferedTransaction, type StoreClient, TransactionRows } from '@synod/store-client';
import { type AcceptedJob, bytesOf, inputPrefixes, placeText } from '../job';
import { transact } from './output-gate';
import { listsOf } from './repeated-keys';
import { rangesOf, READ_LIMIT } from './taken-output';

/** Number of keys that the walk holds at a time, at 8 bytes each. A job with more results needs one walk for each such share. */
const HELD_KEYS_MAX = 4_000_000;
/** Number of rows in one read, and at most in one transaction. */
const PAGE_ROWS = 500;

type IsOld = (row: Pick<Row, 'key' | 'version'>) => boolean;

/** Prefix or collection. */
interface Target {
  /** Returns the name under which the tasks list a key. */
  nameOf(key: Buffer): string;
  remove(transaction: BufferedTransaction, keys: readonly Buffer[], isOld: IsOld): Promise<void> | void;
}

/**
 * Deletes the rows of a job's output that the job has not written.
 * @throws {SynodError} `failed-precondition` if the job has ended, or if a rule of a collection forbids a deletion
 */
export async function removeOldRows(
  client: StoreClient,
  id: JobId,
  job: AcceptedJob,
  heldMax = HELD_KEYS_MAX,
): Promise<void> {
  if (job.output.kind !== 'store') return;
  const prefix = bytesOf(job.output.prefix);
  const openedTs = await transact(client, (transaction) => openedTsOf(transaction, id));
  const collection = job.settings.outputCollection?.collection;
  const target = collection === undefined ? keysBelow(prefix) : await recordsOf(client, collection, job);
  const lists = (): AsyncIterable<Buffer> => listsOf(client, jobRowKey(id, keyListPrefix()));
  for await (const written of sharesOf(lists, heldMax)) {
    const isOld: IsOld = ({ key, version }) => version <= openedTs || written.lacks(listedName(target.nameOf(key)));
    const remove = (keys: readonly Buffer[]): Promise<void> =>
      transact(client, async (transaction) => {
        // A later master closes the output before it deletes the lists. So a deposed one never acts on lists that are incomplete.
        await openedTsOf(transaction, id);
        await target.remove(transaction, keys, isOld);
      });
    for await (const rows of pagesOf(client, prefix))
      await inHalves(
        rows.filter(isOld).map(({ key }) => key),
        remove,
      );
  }
}

/** Returns the timestamp at which a job's output was opened. @throws {SynodError} `failed-precondition` if it is closed */
async function openedTsOf(transaction: BufferedTransaction, job: JobId): Promise<bigint> {
  const row = await transaction.getRow(jobRowKey(job));
  if (row !== undefined) return row.version;
  throw new SynodError(
    'failed-precondition',
    'the output was closed before its old rows were deleted; run the job again',
  );
}

function keysBelow(prefix: Buffer): Target {
  return {
    nameOf: (key) => keyName(key.subarray(prefix.length)),
    remove: (transaction, keys) => keys.forEach((key) => transaction.delete(key)),
  };
}

/** Deletes records as an application does: with their entries, and by the references that name them. */
async function recordsOf(client: StoreClient, collection: string, job: AcceptedJob): Promise<Target> {
  const layout = new Layout(collection);
  const definitionRow = await transact(client, (transaction) => transaction.getRow(layout.prefix));
  const declared = new CollectionReader(layout).definitionIn(definitionRow);
  const reader = new CollectionReader(layout, (stored) => checkSameKey(collection, stored, declared));
  const nameOf = (key: Buffer): string => layout.keyText(declared.key, layout.placeOf(key));
  const inputs = (job.parent?.inputs?.map(bytesOf) ?? inputPrefixes(job)).filter(
    (it) => collectionOf(it) !== undefined,
  );
  return {
    nameOf,
    async remove(transaction, keys, isOld) {
      // An old child goes with its parent. A cascade must not take a result along.
      const takesAlong = (child: Row): boolean => {
        if (isOld(child)) return true;
        const problem = `the result ${nameOf(child.key)} refers to a record that the job has not written, and that replace would delete; write that record too`;
        throw layout.error('failed-precondition', problem);
      };
      const edits = keys.map((key) => ({ place: layout.placeOf(key), decide: () => ({ draft: undefined }) }));
      await new TransactionRows({ layout, reader, declared }, transaction).editAll(edits, takesAlong);
      refuseChangedInput(transaction, inputs, layout);
    },
  };
}

/** Invariant `replace-deletes-no-input`: a reference can lead a deletion into another collection. */
function refuseChangedInput(transaction: BufferedTransaction, inputs: readonly Buffer[], output: Layout): void {
  const writes = transaction.writes();
  const changed = inputs.find((input) => writes.some(({ key }) => key.subarray(0, input.length).equals(input)));
  if (changed === undefined) return;
  const problem = `the input ${placeText(changed)} refers to an old record, whose deletion would change that input; write the record too, or merge`;
  throw output.error('failed-precondition', problem);
}

/** Halves a batch that is too large with its entries and children, until it fits or the guilty record stands alone. */
async function inHalves(keys: readonly Buffer[], remove: (keys: readonly Buffer[]) => Promise<void>): Promise<void> {
  if (keys.length === 0) return;
  try {
    await remove(keys);
  } catch (error) {
    if (keys.length === 1 || !(error instanceof SynodError) || error.kind !== 'invalid-argument') throw error;
    await inHalves(keys.slice(0, keys.length >> 1), remove);
    await inHalves(keys.slice(keys.length >> 1), remove);
  }
}

/** Each page has its own snapshot, so a long walk outlives none. */
async function* pagesOf({ reader, timestamps }: StoreClient, prefix: Buffer): AsyncGenerator<readonly Row[]> {
  for (const { start: first, end } of rangesOf(prefix)) {
    for (let start: Buffer | undefined = first; start !== undefined;) {
      const page = await reader.scan({ start, end }, PAGE_ROWS, await timestamps.next(), {
        ...READ_LIMIT,
        keysOnly: true,
      });
      yield page.rows;
      start = page.more ? successor(page.rows.at(-1)!.key) : undefined;
    }
  }
}

/**
 * Yields the listed keys in shares of about `heldMax`, at least one. A share holds digests of 64 bits, and `lacks` is false for the keys
 * of other shares. Two keys with one digest can therefore spare a row that was written during the job, but never cost a result.
 */
async function* sharesOf(
  lists: () => AsyncIterable<Buffer>,
  heldMax: number,
): AsyncGenerator<{ lacks(name: string): boolean }> {
  let count = 0;
  for await (const list of lists()) count += decodeKeyList(list).length;
  const shares = BigInt(Math.max(1, Math.ceil(count / heldMax)));
  for (let share = 0n; share < shares; share++) {
    const chunks: BigUint64Array[] = [];
    for await (const list of lists())
      chunks.push(
        BigUint64Array.from(
          decodeKeyList(list)
            .map(digestOf)
            .filter((digest) => digest % shares === share),
        ),
      );
    const held = sortedUnion(chunks);
    yield {
      lacks(name) {
        const digest = digestOf(name);
        return digest % shares === share && !includes(held, digest);
      },
    };
  }
}

function digestOf(name: string): bigint {
  return hash('sha256', name, 'buffer').readBigUInt64LE();
}

function sortedUnion(chunks: readonly BigUint64Array[]): BigUint64Array {
  const all = new BigUint64Array(chunks.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const chunk of chunks) {
    all.set(chunk, at);
    at += chunk.length;
  }
  return all.sort();
}

function includes(sorted: BigUint64Array, wanted: bigint): boolean {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sorted[middle]! < wanted) low = middle + 1;
    else high = middle;
  }
  return sorted[low] === wanted;
}
