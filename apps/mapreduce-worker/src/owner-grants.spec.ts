import type { BadRecord } from '@synod/engine';
import { messageCodec } from '@synod/messages';
import { OwnerSecret } from '@synod/rpc';
import type { ConnectionHandler, Transport } from '@synod/runtime';
import { connectToMaster } from './masters/sealed-sessions';
import type { MasterMessage } from './masters/session-protocol';
import { passCheck, withGrants } from './owner-grants';
import type { TaskOrder } from './pool/assignment';
import { decodeSkipped, encodeSkipped } from './store/skipped-rows';

const owner = { secret: new OwnerSecret('a'.repeat(64), 'own'), isRequired: true };
const reduce = { kind: 'reduce', sources: [{ address: 'w:1', attempts: [] }] } as unknown as TaskOrder;
const granted = withGrants(owner, 'job-1', reduce) as TaskOrder & { kind: 'reduce' };

it('a pass opens the map outputs of one job at one worker', () => {
  const mayFetch = (address: string, job: string, pass?: string): boolean =>
    passCheck(owner, () => address)({ metadata: () => pass })(`${job}-m00000.1.1`);
  const { pass } = granted.sources[0]!;
  expect(mayFetch('w:1', 'job-1', pass)).toBe(true);
  expect([mayFetch('w:2', 'job-1', pass), mayFetch('w:1', 'job-2', pass), mayFetch('w:1', 'job-1')]).not.toContain(
    true,
  );
});

it('the row of a skipped record shows nothing of the record', () => {
  const record = { message: 'private' } as BadRecord;
  const row = encodeSkipped(record, granted.recordKey);
  expect(row).not.toContain('private');
  expect(decodeSkipped(row, granted.recordKey)).toEqual(record);
  expect(() => decodeSkipped(row, withGrants(owner, 'job-2', reduce).recordKey)).toThrow('lacks the secret');
});

it.each([
  ['plain', [{ welcome: { epoch: 9 } }]],
  ['wrongly sealed', [{ challenge: Buffer.alloc(16) }, { sealed: Buffer.alloc(64) }]],
])('a worker obeys no %s message of a master', (_, messages) => {
  const codec = messageCodec('synod.mapreduce.v1.MasterMessage');
  const received: MasterMessage[] = [];
  let master: ConnectionHandler<MasterMessage> | undefined;
  const connect = (_protocol: unknown, _address: string, handler: typeof master) => {
    master = handler;
    return { send: () => true, close: () => undefined };
  };
  const handler = { receive: (message: MasterMessage) => void received.push(message), closed: () => undefined };
  connectToMaster({ connect } as unknown as Transport, owner, 'm:1', handler).send({ hello: { nodeId: 'w' } });
  for (const message of messages) master?.receive(codec.decode(codec.encode(message)));
  expect(received.map(({ refusal }) => refusal?.reason)).toEqual([expect.stringContaining('lacks the secret')]);
});
