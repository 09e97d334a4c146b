import {
  type Change,
  type ChangesResult,
  type ShardDrop,
  type Span,
  STORAGE_REQUESTS,
  type WatchedKeys,
} from '@synod/messages';
import type { Covered, Part, ShardRouter } from '@synod/routing';
import { type Call, compareBytes } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';

/** Size at which a batch ends, after the running commit. Many gRPC clients refuse messages above 4 MiB. */
const BATCH_BYTES = 1 << 20;

export interface Selection {
  readonly roots: readonly ShardId[];
  readonly keys: WatchedKeys;
  readonly keysOnly: boolean;
}

/**
 * Merges the changes of several shards into commit order. A change is released once every shard is complete up to its timestamp
 * (invariant `commits-stay-whole`). A shard that is ahead is not asked, so at most one answer of each shard waits here.
 */
export class MergedChanges {
  /** Parts of the keys, each with the timestamp up to which its changes have arrived. */
  private progress: { readonly part: Part; readonly completeTs: Timestamp }[];
  private waiting: Change[] = [];

  constructor(
    private readonly router: ShardRouter,
    private readonly selection: Selection,
    /** Timestamp up to which all changes are released. */
    public position: Timestamp,
  ) {
    this.progress = [{ part: wholeOf(router, selection), completeTs: position }];
  }

  /**
   * Returns the next changes up to `throughTs`, and advances `position` as far as the shards allow. A failure loses nothing.
   * @param throughTs timestamp that the oracle has issued
   */
  async next(throughTs: Timestamp, call: Call): Promise<Change[]> {
    const { position } = this;
    const behind = this.progress.filter(({ completeTs }) => completeTs === position).map(({ part }) => part);
    const answers = await askLeaders(this.router, this.selection, behind, position, throughTs, call);
    this.progress = this.progress.filter(({ completeTs }) => completeTs !== position);
    for (const { part, answer } of answers) {
      this.progress.push({ part, completeTs: answer.completeTs });
      this.waiting = this.waiting.concat(answer.changes, answer.drops?.map((drop) => changeOf(drop, part)) ?? []);
    }
    const reached = this.progress.reduce((a, b) => (b.completeTs < a.completeTs ? b : a)).completeTs;
    const filling = this.waiting.sort(inCommitOrder)[fullAt(this.waiting)]?.version ?? reached;
    this.position = filling < reached ? filling : reached;
    const count = this.waiting.findLastIndex(({ version }) => version <= this.position) + 1;
    return this.waiting.splice(0, count);
  }
}

/** The shard has answered for the epoch that it has in the part's map, so that map has its span. */
function changeOf({ shard, version, ...range }: ShardDrop, { map }: Part): Change {
  return { key: range.start, value: undefined, version, dropped: { ...range, span: map.spanOf(shard) as Span } };
}

/** Returns the index of the change that fills a batch; -1 if all changes together do not. */
export function fullAt(changes: readonly Change[]): number {
  let bytes = 0;
  return changes.findIndex(({ key, value }) => (bytes += key.length + (value?.length ?? 0)) >= BATCH_BYTES);
}

function inCommitOrder(a: Change, b: Change): number {
  return a.version === b.version ? compareBytes(a.key, b.key) : a.version < b.version ? -1 : 1;
}

/** Makes the leaders record the changes of the keys. Returns a timestamp after which they all have a record. */
export async function startRecording(router: ShardRouter, selection: Selection, call: Call): Promise<Timestamp> {
  const answers = await askLeaders(router, selection, [wholeOf(router, selection)], 0n, 0n, call);
  return answers.reduce((sinceTs, { answer }) => (answer.completeTs > sinceTs ? answer.completeTs : sinceTs), 0n);
}

function wholeOf({ divider }: ShardRouter, selection: Selection): Part {
  return divider.whole(STORAGE_REQUESTS.changes.keys, selection, selection.roots);
}

function askLeaders(
  router: ShardRouter,
  { keys, keysOnly }: Selection,
  parts: readonly Part[],
  afterTs: Timestamp,
  throughTs: Timestamp,
  call: Call,
): Promise<Covered<ChangesResult>[]> {
  return router.divider.byNodes(parts, { call }, (to) =>
    router.send({ kind: 'changes', ...to, keys, afterTs, throughTs, keysOnly }, { call }),
  );
}
