import { type Guard, guardedService } from '@synod/access';
import type { ServiceHandlers } from '@synod/rpc';
import type { Connection, ConnectionHandler, RefusalLog } from '@synod/runtime';
import type { MasterNode } from './master-node';
import type { MasterMessage, WorkerMessage } from './session-protocol';

const PIECE_BYTES = 256 * 1024;

/** Returns the gRPC service that sends the bundles of user programs to workers. */
export function bundleService(node: MasterNode, guard: Guard): ServiceHandlers<'synod.mapreduce.v1.Master'> {
  return guardedService(guard, 'synod.mapreduce.v1.Master', {
    GetBundle: {
      admits: ['mapreduce-worker'],
      async *handle({ sha256 }) {
        const bundle = node.bundle(sha256);
        for (let at = 0; at < bundle.length; at += PIECE_BYTES) yield { data: bundle.subarray(at, at + PIECE_BYTES) };
      },
    },
  });
}

/**
 * Accepts a worker session in a secure cluster. Closes the connection unless the caller has a worker's certificate and registers under
 * the certified node id. A foreign id would end the session of another worker.
 */
export function acceptCertifiedWorker(
  node: Pick<MasterNode, 'accept'>,
  refusals: Pick<RefusalLog, 'note'>,
  connection: Connection<MasterMessage>,
): ConnectionHandler<WorkerMessage> {
  const { caller } = connection;
  const session = node.accept(connection);
  const certifiedId = caller?.node?.role === 'mapreduce-worker' ? caller.node.nodeId : undefined;
  const refuse = (): void => {
    const reason = 'a worker session needs the certificate of the registering worker';
    refusals.note('permission-denied', { method: 'WorkerSession', peer: caller?.peer, reason });
    connection.close();
    session.closed(reason);
  };
  if (certifiedId === undefined) {
    // Do not wait for a message. Silent strangers could otherwise occupy all streams of the server.
    refuse();
    return { receive: () => undefined, closed: () => undefined };
  }
  return {
    receive: (message) =>
      message.register && message.register.nodeId !== certifiedId ? refuse() : session.receive(message),
    closed: (reason) => session.closed(reason),
  };
}
