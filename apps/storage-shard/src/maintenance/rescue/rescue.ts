import { SLOT_COUNT, shardOf } from '@synod/consistent-hashing';
import { isJobRowKey } from '@synod/messages';
import { LOGICAL_BITS } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import type { ScanEntry } from '@synod/table-engine';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import { later } from '../../state/rows/timestamps';
import { BestCopies, type BestCopy, type StoppedFolder, refusal } from './best-copies';
import { divideSpans, lostChildren } from './divided-spans';
import { Rollback } from './rollback';
import { type Copies, findTears, resolveInDoubt, type Tears } from './torn-transactions';
import type { ShardCopy } from './shard-copy';

/** Number of keys to examine in each shard. One key decides, except in shard 0, where each key halves the chance of an open question. */
const SAMPLED_KEYS = 64;
const SHARD_COUNTS = Array.from({ length: Math.log2(SLOT_COUNT) + 1 }, (_, exponent) => 2 ** exponent);

export interface RescueOptions {
  /** Number of hashed shards of the cluster. Needed only if the keys do not show it. */
  readonly shardCount?: number | undefined;
  /** True to continue if no folder has a copy of some shard. */
  readonly allowMissingShards?: boolean | undefined;
  /** True to keep every write, even if a transaction then appears in part. */
  readonly allowPartialTransactions?: boolean | undefined;
  /** True to take the rows of the most recent copy of a shard whose replicas differed without a majority. */
  readonly allowDisputedRows?: boolean | undefined;
  /** Receives each fact about the folders that belongs in the report, such as a damaged copy. */
  readonly found: (finding: string) => void;
  /** Called with the share of the shards that have been replayed, from 0 to 1. */
  readonly onProgress?: (fraction: number) => void;
}

/** Origin and age of the saved copy of a shard. */
export interface RescuedShard {
  readonly shard: ShardId;
  readonly folder: string;
  readonly nodeId: string;
  /** Last instance of the shard's log that the copy includes. */
  readonly instance: number;
  /** Number of entries that only the write-ahead logs had. */
  readonly fromLog: number;
  /** Number of those entries that may never have been chosen. */
  readonly unconfirmed: number;
  /** Timestamp of the last write; 0 if there is none. */
  readonly lastWriteTs: Timestamp;
  /** Whether the folders of a majority were read, so that the copy has every acknowledged write. */
  readonly isComplete: boolean;
  /** Number of rows that `Rescue.pages` has yielded. */
  keyCount: number;
  /** Number of keys that `Rescue.pages` has given an earlier value, or none. */
  rolledBackKeyCount: number;
}

/** Contents of a store, put together from the folders of stopped nodes. Decision 0057 explains the steps. */
export interface Rescue {
  /** Number of shards, hashed and ordered. */
  readonly shardCount: number;
  readonly shards: readonly RescuedShard[];
  readonly missingShards: readonly ShardId[];
  /** Highest timestamp in any copy. */
  readonly timestamp: Timestamp;
  /** Outcomes of the transactions that some copy held as prepared. */
  readonly inDoubt: { readonly committed: number; readonly aborted: number };
  readonly tears: Tears;
  /** Timestamp above which transactions are left out; undefined if nothing is left out. */
  readonly rolledBackToTs: Timestamp | undefined;
  /** Yields all rows in pages, each with the share of the shards that are done. Call it once. */
  pages(): AsyncGenerator<{ readonly rows: readonly ScanEntry[]; readonly fraction: number }>;
}

/**
 * Takes the most recent copy of each shard from the folders, and resolves all transactions. Writes to the folders' `store`.
 * @throws {SynodError} `failed-precondition` if a shard is missing or disputed, or a transaction would appear in part, unless the options allow it
 */
export async function rescue(folders: readonly StoppedFolder[], options: RescueOptions): Promise<Rescue> {
  const orderedShard = folders.find((folder) => folder.orderedShard !== undefined)?.orderedShard;
  const { best, shardCount } = await bestCopiesIn(folders, orderedShard, options);
  const copies: Copies = new Map(best.map(({ copy }) => [copy.shard, copy]));
  const lost = new Set(lostChildren(copies));
  const missingShards = Array.from({ length: shardCount }, (_, shard) => shard).filter(
    (shard) => !copies.has(shard) || lost.has(shard),
  );
  if (missingShards.length > 0 && options.allowMissingShards !== true) {
    throw refusal(
      `the folders have no readable copy of ${shardsText(missingShards)} (of ${shardCount}); add the folders of other nodes with --data-dir, or save the rest with --allow-missing-shards`,
    );
  }
  for (const { copy, folder } of best.filter((each) => each.copy.machine.dispute !== undefined)) {
    const dispute = `the replicas of shard ${copy.shard} differed, and no operator had named the right copy`;
    if (options.allowDisputedRows !== true)
      throw refusal(
        `${dispute}; take the rows of ${folder.nodeId} with --allow-disputed-rows, and to take another node's, also leave out ${folder.name}`,
      );
    options.found(`${dispute}; the backup has the rows of ${folder.nodeId}`);
  }
  const tears = await findTears(copies, orderedShard);
  const inDoubt = await resolveInDoubt(copies);
  if (orderedShard !== undefined) divideSpans(copies, orderedShard);
  const rollback = options.allowPartialTransactions === true ? undefined : await rollbackFor(tears, copies);
  const described = best.map((each) => ({ copy: each.copy, report: describe(each, tears) }));
  return {
    shardCount,
    shards: described.map(({ report }) => report),
    missingShards,
    timestamp: best.map(({ copy }) => copy.machine.highestTs).reduce(later),
    inDoubt,
    tears,
    rolledBackToTs: rollback?.afterTs,
    async *pages() {
      for (const [index, { copy, report }] of described.entries()) {
        for await (const page of rollback?.pages(copy, () => report.rolledBackKeyCount++) ?? copy.pages()) {
          const rows = page.filter(({ key }) => !isJobRowKey(key));
          report.keyCount += rows.length;
          yield { rows, fraction: index / described.length };
        }
      }
    },
  };
}

/** Formats shards with their noun, for example as `shards 0-3, 7`. */
export function shardsText(shards: readonly ShardId[]): string {
  const runs: [ShardId, ShardId][] = [];
  for (const shard of shards) {
    const run = runs.at(-1);
    if (run?.[1] === shard - 1) run[1] = shard;
    else runs.push([shard, shard]);
  }
  const text = runs.map(([first, last]) => (first === last ? `${first}` : `${first}-${last}`)).join(', ');
  return `${shards.length === 1 ? 'shard' : 'shards'} ${text}`;
}

async function bestCopiesIn(
  folders: readonly StoppedFolder[],
  orderedShard: ShardId | undefined,
  { shardCount, found, onProgress }: RescueOptions,
): Promise<{ best: BestCopy[]; shardCount: number }> {
  const copies = await BestCopies.open(folders, found);
  const { highestShard, areLogsWhole } = copies;
  const best: BestCopy[] = [];
  for (let shard = 0; shard < (areLogsWhole ? highestShard + 1 : SLOT_COUNT + 1); shard++) {
    if (shard <= highestShard) onProgress?.(shard / (highestShard + 1));
    const copy = await copies.replayed(shard);
    if (copy !== undefined) best.push(copy);
  }
  const last = best.at(-1);
  if (last === undefined) throw refusal('the folders have no readable copy of any shard');
  if (orderedShard !== undefined) {
    // The ordered root follows the hashed ones, and the children of splits follow it.
    const named = best.flatMap(({ copy }) => copy.machine.ownership.owner?.children.at(-1) ?? []);
    const highest = Math.max(orderedShard, highestShard, last.copy.shard, ...named);
    if ((shardCount ?? orderedShard) === orderedShard) return { best, shardCount: highest + 1 };
    throw refusal(`--shards is ${shardCount}, but the number of hashed shards in these folders is ${orderedShard}`);
  }
  const chosen = best.map(({ copy }) => copy);
  return { best, shardCount: await shardCountOf(chosen, Math.max(highestShard, last.copy.shard), shardCount) };
}

async function rollbackFor(tears: Tears, copies: Copies): Promise<Rollback | undefined> {
  const afterTs = Rollback.targetOf(tears);
  if (afterTs === undefined) return undefined;
  const changed = [...copies.values()].filter(({ machine }) => machine.highestTs > afterTs);
  if (changed.every(({ machine }) => machine.limits.safePoint <= afterTs))
    return Rollback.plan(copies, afterTs, tears.blindAfterTs);
  const older = [...new Set([...tears.outdated, ...tears.named.flatMap(({ missingOn }) => missingOn)])];
  const time = new Date(Number(afterTs >> LOGICAL_BITS)).toISOString();
  throw refusal(
    `transactions after ${time} may be missing on ${shardsText(older.sort((a, b) => a - b))}, and other shards no longer have their values of that time; add folders with newer copies, or keep all writes with --allow-partial-transactions`,
  );
}

function describe({ copy, folder }: BestCopy, { behind }: Tears): RescuedShard {
  return {
    shard: copy.shard,
    folder: folder.name,
    nodeId: folder.nodeId,
    instance: copy.log.state.appliedThrough + copy.replayedCount,
    fromLog: copy.replayedCount,
    unconfirmed: copy.unconfirmedCount,
    lastWriteTs: copy.machine.highestTs,
    isComplete: copy.log.hasQuorum && !behind.has(copy.shard),
    keyCount: 0,
    rolledBackKeyCount: 0,
  };
}

/**
 * Returns the number of shards of the lost cluster. Folders do not record the number, but a key's shard depends on it.
 * @param highestShard highest shard that is known to exist
 * @param given number that the operator has named
 * @throws {SynodError} `failed-precondition` if the keys allow several numbers, or contradict `given`
 */
async function shardCountOf(
  copies: readonly ShardCopy[],
  highestShard: ShardId,
  given: number | undefined,
): Promise<number> {
  let counts = SHARD_COUNTS.filter((count) => count > highestShard);
  for (const copy of copies) {
    let sampled = 0;
    for await (const key of copy.keysChangedAfter(0n)) {
      counts = counts.filter((count) => shardOf(key, count) === copy.shard);
      if (counts.length <= 1 || ++sampled === SAMPLED_KEYS) break;
    }
    if (counts.length <= 1) break;
  }
  const [fewest] = counts;
  if (fewest === undefined) throw new SynodError('corrupt', 'the keys in the folders fit no number of shards');
  if (given === undefined ? counts.length === 1 : counts.includes(given)) return given ?? fewest;
  const possible = counts.length === 1 ? `${fewest}` : `a power of two from ${fewest} to ${counts.at(-1)}`;
  throw refusal(
    given === undefined
      ? `the folders have too few keys to show the number of shards, which is ${possible}; name it with --shards (the number at its first start: 1 with auto, the default; before 0.6.0 the default was 16, and 1 for up --single after 0.3.0)`
      : `--shards is ${given}, but the number of shards in these folders is ${possible}`,
  );
}
