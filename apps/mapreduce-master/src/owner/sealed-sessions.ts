import { messageCodec } from '@synod/messages';
import { drawChallenge, SealedStream } from '@synod/rpc';
import type { Connection, ConnectionHandler, RefusalLog } from '@synod/runtime';
import { type Owner, SAME_OWNER_ADVICE } from '@synod/service-kit';
import type { MasterMessage, WorkerMessage } from '../workers/session-protocol';
import type { WorkerSessions } from '../workers/worker-sessions';

/**
 * Accepts the session of a worker that has the owner's secret, and seals its messages. Another account's worker would see the jobs, and
 * could name the files that reducers read. master.proto shows the exchange.
 */
export function acceptOwnWorker(
  owner: Owner,
  sessions: Pick<WorkerSessions, 'accept'>,
  refusals: Pick<RefusalLog, 'note'>,
  connection: Connection<MasterMessage>,
): ConnectionHandler<WorkerMessage> {
  const up = messageCodec('synod.mapreduce.v1.WorkerMessage');
  const down = messageCodec('synod.mapreduce.v1.MasterMessage');
  let stream: SealedStream | undefined;
  let isFirst = true;
  let isRefused = false;
  const session = sessions.accept({
    send(message) {
      if (stream !== undefined) return connection.send({ sealed: stream.seal(down.encode(message)) });
      return !owner.isRequired && connection.send(message);
    },
    close: () => connection.close(),
  });
  const refuse = (): void => {
    const reason = `the worker lacks the secret ${owner.secret.file} of the master; ${SAME_OWNER_ADVICE}`;
    isRefused = true;
    refusals.note('permission-denied', { method: 'WorkerSession', peer: connection.caller?.peer, reason });
    connection.send({ refusal: { reason } });
    connection.close();
    session.closed(reason);
  };
  const greet = (theirs: Buffer): void => {
    const challenge = drawChallenge();
    stream = new SealedStream(owner.secret, 'server', [theirs, challenge]);
    connection.send({ challenge });
  };
  return {
    receive(message) {
      const challenge = isFirst ? message.hello?.challenge : undefined;
      isFirst = false;
      if (isRefused) return;
      if (challenge) return greet(challenge);
      if (stream === undefined) return owner.isRequired ? refuse() : session.receive(message);
      const opened = message.sealed && stream.open(message.sealed);
      return opened ? session.receive(up.decode(opened)) : refuse();
    },
    closed: (reason) => session.closed(reason),
  };
}
