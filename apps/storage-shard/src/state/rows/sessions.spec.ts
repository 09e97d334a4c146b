import type { MutationResult } from '@synod/messages';
import { Sessions } from './sessions';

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
