import { type Guard, guardedService } from '@synod/access';
import type { ServiceHandlers } from '@synod/rpc';
import { type Connection, type ConnectionHandler, type RefusalLog, SynodError } from '@synod/runtime';
import type { Owner } from '@synod/service-kit';
import type { Leader } from './leader/leader';
import type { Master } from './master';
import type { MasterMessage, WorkerMessage } from './workers/session-protocol';
import type { WorkerSessions } from './workers/worker-sessions';

const PIECE_BYTES = 256 * 1024;

/** Returns the gRPC service that workers and standby masters call. Worker sessions are handled separately. */
export function masterService(
  master: Master,
  guard: Guard,
  owner?: Owner,
): ServiceHandlers<'synod.mapreduce.v1.Master'> {
  const leader = (): Leader => {
    if (master.leader === undefined) throw new SynodError('unavailable', 'this master does not lead');
    return master.leader;
  };
  return guardedService(guard, 'synod.mapreduce.v1.Master', {
    async *FollowLeader(_, { signal }) {
      yield* leader().announcements(signal);
    },
    async *GetBundle({ sha256 }) {
      const hash = sha256.toString('hex');
      const bundle = leader().lifecycle.bundles.get(hash);
      if (bundle === undefined) throw new SynodError('not-found', `no running job has the bundle ${hash}`);
      for (let at = 0; at < bundle.length; at += PIECE_BYTES) {
        const data = bundle.subarray(at, at + PIECE_BYTES);
        // A bundle holds the owner's side files, and the keys of the journal show its hash.
        yield { data: owner?.isRequired === true ? owner.secret.seal(`bundle ${hash}`, data) : data };
      }
    },
  });
}

/**
 * Accepts a worker session in a secure cluster. The caller must present a worker's certificate, and must register under the node id in that
 * certificate. If not, the connection is closed. This check stops a caller from ending another worker's session by using that worker's id.
 */
export function acceptCertifiedWorker(
  sessions: Pick<WorkerSessions, 'accept'>,
  refusals: Pick<RefusalLog, 'note'>,
  connection: Connection<MasterMessage>,
): ConnectionHandler<WorkerMessage> {
  const { caller } = connection;
  const session = sessions.accept(connection);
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
      [message.hello, message.register].some((claim) => claim && claim.nodeId !== certifiedId)
        ? refuse()
        : session.receive(message),
    closed: (reason) => session.closed(reason),
  };
}
