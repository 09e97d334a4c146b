import { type Guard, guardedService } from '@synod/access';
import { type Change, checkWatchedKeys, type storageV1 } from '@synod/messages';
import type { StoreWatches } from '@synod/routing';
import type { ServiceHandlers } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import { authorizeWatch } from '../requests/kinds/changes';

/** Returns the handler of `Watch`, for simple clients such as grpcurl. The node watches the shards as any client does. */
export function watchService(watches: StoreWatches, guard: Guard): ServiceHandlers<'synod.storage.v1.Storage'> {
  return guardedService(guard, 'synod.storage.v1.Storage', {
    Watch: {
      admits: ['store-user'],
      handle: async function* ({ prefix, key, cursor, afterTs, snapshot, keysOnly }, context, permit) {
        if (key !== undefined && prefix.length > 0) throw invalid('a watch takes a prefix or a key, not both');
        if (cursor !== '' && afterTs !== '0') throw invalid('a watch takes a cursor or after_ts, not both');
        const keys = { key: key ?? prefix, isPrefix: key === undefined };
        authorizeWatch(keys, permit);
        checkWatchedKeys(keys);
        const after = cursor || BigInt(afterTs) || undefined;
        const { batches } = watches.open(keys, { after, snapshot, keysOnly, progress: true, signal: context.signal });
        for await (const { changes, cursor: next, ts, partial } of batches) {
          // The user may have lost the right to these keys, and kept others.
          authorizeWatch(keys, await guard.admit(context, 'synod.storage.v1.Storage/Watch', ['store-user']));
          yield { changes: changes.map(changeToWire), cursor: next, completeTs: ts.toString(), partial };
        }
        throw new SynodError('unavailable', 'the node is stopping; resume from the last cursor at another node');
      },
    },
  });
}

function changeToWire({ key, value, version, deadline }: Change): storageV1.Change {
  const state = value === undefined ? { deleted: true } : { value };
  return {
    key,
    ...state,
    version: version.toString(),
    ...(deadline !== undefined && { deadline: deadline.toString() }),
  };
}

function invalid(message: string): SynodError {
  return new SynodError('invalid-argument', message);
}
