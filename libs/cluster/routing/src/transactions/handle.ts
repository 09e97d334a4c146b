import { ownedTxnId } from '@synod/access';
import type { Call } from '@synod/runtime';
import { datedTxnId, type Timestamp, type TxnHandle } from '@synod/two-phase-commit';
import type { SharedParts } from './parts';

interface HandleParts {
  readonly anchorKey: Buffer;
  /** Timestamp with which no other transaction begins. */
  readonly beginTs: Timestamp;
  /** By default the client's own user. */
  readonly owner?: string | undefined;
}

/** Chooses the id and the anchor of a transaction. */
export async function newHandle(
  parts: Pick<SharedParts, 'ports' | 'router' | 'user'>,
  { anchorKey, beginTs, owner }: HandleParts,
  call: Call,
): Promise<TxnHandle> {
  const { ports, router } = parts;
  await router.ready({ call });
  const anchor = router.routing.shardOf(anchorKey);
  if (ports.tokens !== undefined)
    parts.user ??= (await router.send({ kind: 'identify', shard: anchor }, { call })).user;
  const id = datedTxnId(beginTs, ports.random.bytes(4).toString('hex'));
  return { id: ownedTxnId(id, owner ?? parts.user), anchor };
}
