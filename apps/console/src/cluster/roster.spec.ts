import { Roster } from './roster';

const worker = { service: 'mapreduce-worker', nodeId: 'w', address: 'w:1' } as const;
const storage = { service: 'storage-shard', nodeId: 's', address: 's:1' } as const;

it('the roster keeps a dead member until its removal, and a dead worker for ten minutes', () => {
  const roster = new Roster();
  const members = [{ ...storage, address: '' }];
  const addresses = (): string[] => roster.list().map(({ address }) => address);
  roster.update({ members, registered: [worker, storage] }, [], 0);
  roster.update({ members, registered: [] }, [], 9 * 60_000);
  expect(addresses()).toEqual(['s:1', 'w:1']);
  roster.update({ members, registered: [] }, [], 11 * 60_000);
  expect(addresses()).toEqual(['s:1']);
  roster.update({ members: [], registered: [] }, [], 11 * 60_000);
  expect(addresses()).toEqual([]);
});
