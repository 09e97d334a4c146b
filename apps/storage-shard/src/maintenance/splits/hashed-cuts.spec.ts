import { SLOT_COUNT, slotOf } from '@synod/consistent-hashing';
import { placeOfSlot } from '@synod/messages';
import { DEFAULT_SETTINGS, type StoreSettings } from '@synod/metadata';
import { canSpreadLoad, hashedCutBySize } from './hashed-cuts';

const ALL = [0, SLOT_COUNT] as const;
const keys = (prefix: string, length: number) => Array.from({ length }, (_, at) => ({ start: prefix + at, bytes: 1 }));

describe('a hashed shard', () => {
  it('is cut at its middle slot once it exceeds the size', () => {
    expect(hashedCutBySize(keys('k', 1_000), ALL, 1_000)).toBeUndefined();
    expect(hashedCutBySize(keys('k', 1_001), ALL, 1_000)).toBe(placeOfSlot(SLOT_COUNT / 2));
  });

  it('stays whole if one tag has nearly all its bytes', () => {
    expect(hashedCutBySize([...keys('{a}', 900), ...keys('k', 100)], ALL, 10)).toBeUndefined();
  });

  it('is cut between two large tags in the same half', () => {
    const slot = (text: string): number => slotOf(Buffer.from(text));
    const tags = keys('t', 20)
      .map(({ start }) => start)
      .sort((a, b) => slot(a) - slot(b))
      .slice(0, 2);
    expect(
      hashedCutBySize(
        tags.flatMap((tag) => keys(`{${tag}}`, 50)),
        ALL,
        10,
      ),
    ).toBe(placeOfSlot(slot(tags[0]!) + 1));
  });
});

it.each<[string, boolean, number, number[], Partial<StoreSettings>]>([
  ['three nodes', false, 3, [], {}],
  ['three nodes and a replacement', false, 4, [0, 0, 0], {}],
  ['three nodes with a limit of the operator', true, 3, [], { splitLoad: 5 }],
  ['one node with a limit of the operator', false, 1, [], { splitLoad: 5 }],
  ['four nodes beside quiet shards', true, 4, [0, 10, 10], { lastingNodes: 4 }],
  ['five nodes that are all as busy', false, 5, [100, 100, 100, 100], { lastingNodes: 5 }],
  ['five nodes of which one may lead', false, 5, [0, 0], { lastingNodes: 5, leaderZone: 'z0' }],
])('a busy shard on %s can spread its load: %s', (_, expected, length, otherLoads, settings) => {
  const folders = Array.from({ length }, (_, at) => ({ nodeId: `s${at}`, incarnation: 'a', zone: `z${at}` }));
  const state = {
    settings: { ...DEFAULT_SETTINGS, ...settings },
    nodes: folders.map((folder) => ({ ...folder, weight: 1, state: 'active' as const })),
    running: folders.map((folder) => ({ ...folder, service: 'storage-shard' as const, address: 'm:1' })),
    shards: [100, ...otherLoads].map((load, shard) => ({
      report: { shard, version: 0, members: [], highestId: 3, leader: 's0', bytes: 0, load },
      target: undefined,
    })),
  };
  expect(canSpreadLoad(state, 0, 100)).toBe(expected);
});
