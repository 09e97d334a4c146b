import type { MutationResult } from '@synod/messages';
import { decodeSession, encodeSession } from './row-codec';
import { Sessions } from './sessions';

it('the row of a session with a reported deadline keeps its bytes', () => {
  const results = [
    { outcome: 'written', number: 5, deadline: 6n },
    { outcome: 'written', number: 0, deadline: 7n },
  ] as const;
  const session = { id: 1n, owner: 8n, sequence: 2, checksum: 3, firstTs: 4n, results };
  const frozen =
    '00000000000000010000000200000003000000000000000402c0000000000000000500000000000000064000000000000000070000000000000008';
  expect(encodeSession(session).toString('hex')).toBe(frozen);
  expect(decodeSession(Buffer.from(frozen, 'hex'))).toEqual(session);
});

it('a user who fills the share of the table leaves room for others, and gets the share back', () => {
  const sessions = new Sessions();
  const results = Array<MutationResult>(1_024).fill({ outcome: 'written', number: 0 });
  const admit = (id: bigint, owner: bigint) => sessions.admit({ id, owner }, 1, 0, results.length);
  let id = 1n;
  for (; admit(id, 7n) === 'new'; id++)
    sessions.record({ id, owner: 7n, sequence: 1, checksum: 0, firstTs: id, results });
  expect([admit(id, 7n), admit(id, 8n)]).toEqual(['table-full', 'new']);
  sessions.collect(2n);
  expect(admit(id, 7n)).toBe('new');
});
