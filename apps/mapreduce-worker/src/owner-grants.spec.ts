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

// A task reads such rows when it continues after a restart. Never change the sample.
it('the row of a skipped record opens in `FORMATS.sealedJournal` 1', () => {
  const frozen =
    'sealed:1:In92j5T3l8m4Pfm+9CzB5wzkqM8lSCk/2y0yL+pLNJeKiqeUnXxcgtVTF2CuUH8wWZJD+ogu2B+MssuSx5+s6SChgSy9iHC1D3supROVyR7FiCfYq2oZBtmHJ8/NGEIct8x6uR8KtSJqberludsyE7GF6ZvJWJSB1mmlwQD677tAGbv/tblkamti7tlwF9xiWd+Mxgc6+w==';
  const place = { id: 'in.csv:7', stage: 'map', document: 'in.csv', offset: 7, preview: 'a,b' };
  expect(decodeSkipped(frozen, granted.recordKey)).toEqual({ kind: 'user', message: 'no total', place });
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
