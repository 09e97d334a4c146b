import { type Change, type ChangesResult, type WatchedKeys, watchedRange } from '@synod/messages';
import { type Call, compareBytes, SynodError } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import type { ShardMap } from '../routing/shard-map';
import type { ShardRouter } from '../pipeline/shard-router';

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
  /** Timestamp up to which each shard's changes have arrived. */
  private marks: Map<ShardId, Timestamp>;
  /** Map whose shards `marks` names. */
  private map: ShardMap;
  private waiting: Change[] = [];

  constructor(
    private readonly router: ShardRouter,
    private readonly selection: Selection,
    /** Timestamp up to which all changes are released. */
    public position: Timestamp,
  ) {
    this.map = router.routing.map;
    this.marks = new Map(shardsOf(this.map, selection).map((shard) => [shard, position]));
  }

  /**
   * Returns the next changes up to `throughTs`, and advances `position` as far as the shards allow. A failure loses nothing.
   * @param throughTs timestamp that the oracle has issued
   */
  async next(throughTs: Timestamp, call: Call): Promise<Change[]> {
    if (this.map !== this.router.routing.map) this.adopt(this.router.routing.map);
    const { position, marks, map } = this;
    const shards = [...marks.keys()].filter((shard) => marks.get(shard) === position);
    try {
      await askLeaders(this.router, { ...this.selection, shards, map }, position, throughTs, call, (read, answer) => {
        for (const shard of read) marks.set(shard, answer.completeTs);
        this.waiting = this.waiting.concat(answer.changes);
      });
    } catch (error) {
      await this.router.followSplit(error, map, { call });
      return this.next(throughTs, call);
    }
    const reached = [...marks.values()].reduce((lowest, mark) => (mark < lowest ? mark : lowest));
    const filling = this.waiting.sort(inCommitOrder)[fullAt(this.waiting)]?.version ?? reached;
    this.position = filling < reached ? filling : reached;
    const count = this.waiting.findLastIndex(({ version }) => version <= this.position) + 1;
    return this.waiting.splice(0, count);
  }

  /** Gives each new shard the mark of its parent, which has sent the changes of the child's keys up to there. */
  private adopt(map: ShardMap): void {
    const markOf = (shard: ShardId): Timestamp => this.marks.get(map.ancestorIn(this.map, shard)) as Timestamp;
    this.marks = new Map(shardsOf(map, this.selection).map((shard) => [shard, markOf(shard)]));
    this.map = map;
  }
}

function shardsOf(map: ShardMap, { roots, keys }: Selection): readonly ShardId[] {
  return keys.isPrefix ? map.shardsOf(watchedRange(keys), roots) : [map.shardOf(keys.key)];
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
  let sinceTs = 0n;
  const { map } = router.routing;
  await askLeaders(
    router,
    { ...selection, shards: shardsOf(map, selection), map },
    0n,
    0n,
    call,
    (_, { completeTs }) => {
      if (completeTs > sinceTs) sinceTs = completeTs;
    },
  );
  return sinceTs;
}

/** Sends one request to each node that leads some of the shards. Returns or throws only after all requests have ended. */
async function askLeaders(
  router: ShardRouter,
  { shards, map, keys, keysOnly }: Selection & { readonly shards: readonly ShardId[]; readonly map: ShardMap },
  afterTs: Timestamp,
  throughTs: Timestamp,
  call: Call,
  answered: (read: readonly ShardId[], answer: ChangesResult) => void,
): Promise<void> {
  const ask = async (shard: ShardId, otherShards: readonly ShardId[]): Promise<void> => {
    const epochs = map.epochsOf([shard, ...otherShards]);
    const request = { kind: 'changes', shard, otherShards, keys, afterTs, throughTs, keysOnly, epochs } as const;
    const answer = await router.request(shard, request, { call });
    if (answer.kind !== 'changes')
      throw new SynodError('corrupt', `shard ${shard} answered a watch with ${answer.kind}`);
    const { skippedShards } = answer;
    answered([shard, ...otherShards.filter((other) => !skippedShards.includes(other))], answer);
    // These shards have another leader. A request of their own finds it, and the router remembers it.
    await allEnded(skippedShards.map((stray) => ask(stray, [])));
  };
  const byNode = new Map<string | ShardId, [ShardId, ...ShardId[]]>();
  for (const shard of shards) {
    const target = router.routing.shard(shard);
    const node = target.leader ?? target.candidates()[0] ?? shard;
    if (byNode.get(node)?.push(shard) === undefined) byNode.set(node, [shard]);
  }
  await allEnded([...byNode.values()].map(([shard, ...others]) => ask(shard, others)));
}

async function allEnded(running: readonly Promise<void>[]): Promise<void> {
  for (const ended of await Promise.allSettled(running)) if (ended.status === 'rejected') throw ended.reason;
}
