import { type mapreduceV1, messageCodec } from '@synod/messages';
import { drawChallenge, OwnerSecret, SealedStream } from '@synod/rpc';
import type { MasterMessage, WorkerMessage } from '../workers/session-protocol';
import { acceptOwnWorker } from './sealed-sessions';

const UP = messageCodec('synod.mapreduce.v1.WorkerMessage');
const secret = new OwnerSecret('a'.repeat(64), 'own');
const hello = { nodeId: 'w' };

/** Greets a master as a worker with a secret, or with none. Returns the messages that reach the master's sessions, and its refusal. */
function greet(isRequired: boolean, workerSecret: OwnerSecret | undefined) {
  const received: WorkerMessage[] = [];
  const sent: MasterMessage[] = [];
  const session = { receive: (message: WorkerMessage) => void received.push(message), closed: () => undefined };
  const connection = { send: (message: MasterMessage) => sent.push(message) > 0, close: () => undefined };
  const master = acceptOwnWorker(
    { secret, isRequired },
    { accept: () => session },
    { note: () => undefined },
    connection,
  );
  const send = (message: mapreduceV1.WorkerMessage): void => master.receive(UP.decode(UP.encode(message)));
  if (workerSecret === undefined) send({ hello });
  else {
    const challenge = drawChallenge();
    send({ hello: { ...hello, challenge } });
    const stream = new SealedStream(workerSecret, 'caller', [challenge, sent[0]?.challenge as Buffer]);
    send({ sealed: stream.seal(UP.encode({ hello })) });
  }
  return { received, refusal: sent.at(-1)?.refusal?.reason };
}

it('a master admits a worker with its secret, and one without a secret during an upgrade', () => {
  for (const outcome of [greet(true, secret), greet(false, undefined)])
    expect(outcome).toMatchObject({ received: [{ hello }], refusal: undefined });
});

it('a master refuses a worker with another secret or none, and says what to do', () => {
  for (const outcome of [greet(true, new OwnerSecret('b', '')), greet(true, undefined)])
    expect(outcome).toEqual({ received: [], refusal: expect.stringContaining('SYNOD_SECRET_FILE') as unknown });
});
