import { storageProtocol, type StorageRequest } from '@synod/messages';
import type { Clock, Numbered, Transport } from '@synod/runtime';
import { ON_CHILD } from '../forgetting/old-transactions';

/** Time for which the questions are lost. It is longer than garbage collection needs to pass a transaction. */
const SILENCE_US = 2_000_000;

/** Wraps a storage node's transport, so that a child's first questions about an abandoned transaction do not reach the anchor. */
export function withLateRecovery(transport: Transport, clock: Clock): Transport {
  const { name } = storageProtocol();
  const firstAskedUs = new Map<string, number>();
  const isLost = ({ body }: Numbered<StorageRequest>): boolean => {
    if (body.kind !== 'status' || !body.txn.id.endsWith(ON_CHILD)) return false;
    const firstUs = firstAskedUs.get(body.txn.id) ?? clock.monotonicUs();
    firstAskedUs.set(body.txn.id, firstUs);
    return clock.monotonicUs() < firstUs + SILENCE_US;
  };
  return {
    serve: (protocol, accept) => transport.serve(protocol, accept),
    connect: (protocol, address, handler, token) => {
      const connection = transport.connect(protocol, address, handler, token);
      if (protocol.name !== name) return connection;
      return {
        close: () => connection.close(),
        send: (request) => isLost(request as Numbered<StorageRequest>) || connection.send(request),
      };
    },
  };
}
