import type { Mutant } from './mutant';

const COLLECTIONS = 'libs/sdk/src/collections';
const WRITE_PLAN = 'libs/models/records/src/write-plan.ts';

export const COLLECTION_MUTANTS: readonly Mutant[] = [
  {
    name: 'writer-keeps-only-ready-indexes',
    area: 'collections',
    breaks: 'Every write keeps an index while it is built.',
    file: WRITE_PLAN,
    find: 'draft ? indexes.flatMap(',
    replace: "draft ? indexes.filter(({ state }) => state === 'ready').flatMap(",
  },
  {
    name: 'writer-keeps-only-its-own-indexes',
    area: 'collections',
    breaks: 'A process with an older declaration keeps the stored indexes.',
    file: WRITE_PLAN,
    find: 'planWrite(collection, known.definition,',
    replace: 'planWrite(collection, { ...known.definition, indexes: known.definition.indexes.slice(0, 2) },',
  },
  {
    name: 'record-stays-in-a-partial-index',
    area: 'collections',
    breaks: 'A record that stops matching the condition of an index loses its entries.',
    file: WRITE_PLAN,
    find: 'for (const entry of stale.values()) {',
    replace:
      'for (const entry of stale.values()) { if (draft && !entries.some(({ index }) => index === entry.index)) continue;',
  },
  {
    name: 'index-keeps-letter-case',
    area: 'collections',
    breaks: 'Texts that differ only in case compete for one entry of a unique index with ignoreCase.',
    file: 'libs/models/records/src/index-tuples.ts',
    find: 'folded.includes(field) ?',
    replace: '!folded.includes(field) ?',
  },
  {
    name: 'update-ignores-the-version',
    area: 'collections',
    breaks: 'A write commits only over the record that it has read.',
    file: WRITE_PLAN,
    find: '{ key: (writes[0] as Write).key, version: row?.version ?? 0n },',
    replace: '...(row ? [] : [{ key: layout.keyAt(place), version: 0n }]),',
  },
  {
    name: 'unique-value-is-not-checked',
    area: 'collections',
    breaks: 'A write takes a unique entry only if it is free.',
    file: WRITE_PLAN,
    find: 'for (const entry of taken) checks',
    replace: 'for (const entry of taken.slice(0, 0)) checks',
  },
  {
    name: 'concurrent-edits-miss-each-other',
    area: 'collections',
    breaks: 'An edit sees the unique values of the other edits in its transaction.',
    file: 'libs/store-client/src/collections/transaction-rows.ts',
    find: 'if (this.wasEdited([...keys, ...uniqueKeys], since)) continue;',
    replace: '',
  },
  {
    name: 'late-attempt-writes-records',
    area: 'collections',
    breaks: 'An attempt of a job writes records only while the stored fence names it.',
    file: 'apps/mapreduce-worker/src/store/task-fence.ts',
    find: 'advanceFence(fence, last, saved)',
    replace: 'advanceFence({ ...fence, row: last }, last, saved)',
  },
  {
    name: 'job-saves-an-early-checkpoint',
    area: 'collections',
    breaks: "A job's records commit with the checkpoint after the last of them.",
    file: 'apps/mapreduce-worker/src/store/collection-sink.ts',
    find: '(part.at(-1) as Step).checkpoint',
    replace: '(part[0] as Step).checkpoint',
  },
  {
    name: 'job-skips-the-record-at-a-cut',
    area: 'collections',
    breaks: "Each match of a job's query belongs to one split.",
    file: 'libs/models/records/src/job-query.ts',
    find: 'position <= through',
    replace: 'position < through',
  },
  {
    name: 'built-entries-outlive-their-record',
    area: 'collections',
    breaks: 'The entries that a build adds expire with their record.',
    file: WRITE_PLAN,
    find: 'if (deadline === undefined) return { writes, taken };',
    replace: 'if (deadline !== 0n) return { writes, taken };',
  },
  {
    name: 'batch-ignores-stored-progress',
    area: 'collections',
    breaks: 'Of two processes with the same migration, one commits each batch.',
    file: `${COLLECTIONS}/upkeep/sweep/batches.ts`,
    find: 'stored?.after === this.progress.after && ',
    replace: '',
  },
];
