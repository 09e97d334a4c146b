import { messageCodec, workerSessionProtocol } from '@synod/messages';
import { drawChallenge, SealedStream } from '@synod/rpc';
import type { Connection, ConnectionHandler, Transport } from '@synod/runtime';
import { type Owner, SAME_OWNER_ADVICE } from '@synod/service-kit';
import type { MasterMessage, WorkerMessage } from './session-protocol';

/**
 * Opens a stream to a master. With an owner, only the messages of a master with the same secret arrive, because every account can register
 * a master. Any other master appears to refuse this worker. master.proto shows the exchange.
 */
export function connectToMaster(
  transport: Transport,
  owner: Owner | undefined,
  master: string,
  handler: ConnectionHandler<MasterMessage>,
): Connection<WorkerMessage> {
  if (owner === undefined)
    return transport.connect<WorkerMessage, MasterMessage>(workerSessionProtocol(), master, handler);
  const up = messageCodec('synod.mapreduce.v1.WorkerMessage');
  const down = messageCodec('synod.mapreduce.v1.MasterMessage');
  const challenge = drawChallenge();
  let stream: SealedStream | undefined;
  let greeting: WorkerMessage | undefined;
  const send = (message: WorkerMessage): boolean => {
    if (stream !== undefined) return connection.send({ sealed: stream.seal(up.encode(message)) });
    if (!message.hello) return !owner.isRequired && connection.send(message);
    greeting = message;
    return connection.send({ hello: { ...message.hello, challenge } });
  };
  const refuse = (): void => {
    const reason = `the master lacks the secret ${owner.secret.file} of this worker; ${SAME_OWNER_ADVICE}`;
    handler.receive(down.decode(down.encode({ refusal: { reason } })));
  };
  const receive = (message: MasterMessage): void => {
    if (message.refusal) return handler.receive(down.decode(down.encode({ refusal: message.refusal })));
    if (stream !== undefined) {
      const opened = message.sealed && stream.open(message.sealed);
      return opened ? handler.receive(down.decode(opened)) : refuse();
    }
    if (!message.challenge || greeting === undefined) return owner.isRequired ? refuse() : handler.receive(message);
    stream = new SealedStream(owner.secret, 'caller', [challenge, message.challenge]);
    send(greeting);
  };
  const connection = transport.connect<WorkerMessage, MasterMessage>(workerSessionProtocol(), master, {
    receive,
    closed: (...cause) => handler.closed(...cause),
  });
  return { send, close: () => connection.close() };
}
