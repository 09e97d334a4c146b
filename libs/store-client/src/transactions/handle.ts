import { ownedTxnId } from '@synod/access';
import type { Write } from '@synod/messages';
import { divide, type Routing } from '@synod/routing';
import type { Call } from '@synod/runtime';
import { datedTxnId, type Timestamp, type TxnHandle } from '@synod/two-phase-commit';
import type { SharedParts } from './parts';

interface HandleParts {
  readonly writes: readonly Write[];
  /** Timestamp with which no other transaction begins. */
  readonly beginTs: Timestamp;
  /** By default the client's own user. */
  readonly owner?: string | undefined;
}

/** Chooses the id and the anchor of a transaction. */
export async function newHandle(
  parts: Pick<SharedParts, 'ports' | 'router' | 'user'>,
  { writes, beginTs, owner }: HandleParts,
  call: Call,
): Promise<TxnHandle> {
  const { ports, router } = parts;
  await router.ready({ call });
  const anchor = router.routing.shardOf(anchorKeyOf(anchorWritesOf(router.routing, writes)));
  if (ports.tokens !== undefined)
    parts.user ??= (await router.send({ kind: 'identify', shard: anchor }, { call })).user;
  const id = datedTxnId(beginTs, ports.random.bytes(4).toString('hex'));
  return { id: ownedTxnId(id, owner ?? parts.user), anchor };
}

/**
 * Returns the key whose shard becomes the anchor. An increment comes first: the anchor takes no lock, so many transactions can add to a
 * popular counter in one log entry.
 * @param writes at least one write
 */
export function anchorKeyOf(writes: readonly Write[]): Buffer {
  const [first] = writes as readonly [Write];
  return (writes.find(({ by }) => by !== undefined) ?? first).key;
}

/**
 * Returns the writes among which to choose the anchor. The anchor stores a row once, and the other shards first store an intent. Splits
 * leave the rows of a transaction in uneven groups, so the largest group is then the cheapest anchor.
 */
function anchorWritesOf(routing: Routing, writes: readonly Write[]): readonly Write[] {
  if (!routing.map.hasSplits || writes.length < 3 || writes.some(({ by }) => by !== undefined)) return writes;
  const parts = [...divide(routing.map, { reads: [], ranges: [], writes }).values()];
  return parts.reduce((most, part) => (part.writes.length > most.writes.length ? part : most)).writes;
}
