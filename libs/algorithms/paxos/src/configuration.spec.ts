import { changeIn, changeTo, initialConfiguration, mayFollow, voters, type Configuration } from './configuration';
import { NO_OP } from './value';

const initial = initialConfiguration([1, 2, 3].map((replicaId) => ({ replicaId })));

/** Builds the next configuration from a list of member ids, such as `1,2,4?`. A `?` marks a learner. */
function after(text: string, before: Configuration = initial): Configuration {
  const members = text.split(',').map((word) => ({ replicaId: parseInt(word), learner: word.endsWith('?') }));
  const highestId = Math.max(before.highestId, ...members.map(({ replicaId }) => replicaId));
  return { version: before.version + 1, members, highestId };
}

describe('a configuration change', () => {
  it('contains the whole configuration, with the fields that the host adds', () => {
    const next = { ...initial, version: 7, members: [{ replicaId: 1, learner: false, nodeId: 'n1' }] };
    expect(changeIn(changeTo(next))).toEqual(next);
  });

  it('is not found in other values', () => {
    expect(changeIn(NO_OP)).toBeUndefined();
    expect(changeIn([Uint8Array.of(0)])).toBeUndefined();
    expect(changeIn([...changeTo(initial), Uint8Array.of(1)])).toBeUndefined();
  });
});

// Ongaro, "Consensus: Bridging Theory and Practice", §4.1: if two configurations differ in one voter, any two of their quorums share a
// member.
describe('a configuration may follow another', () => {
  it.each(['1,2,3,4?', '1,2,3,4', '1,2', '1,2,4?', '1,2,3?', '1,2,3'])('(1,2,3), then (%s)', (text) => {
    expect(mayFollow(after(text), initial)).toBe(true);
  });

  it.each([
    ['two voters come', '1,2,3,4,5'],
    ['two voters go', '1'],
    ['one voter takes the place of another', '1,2,4'],
    ['nobody votes', '1?,2?,3?'],
    ['a member is there twice', '1,2,3,3'],
  ])('but not if %s', (_, text) => {
    expect(mayFollow(after(text), initial)).toBe(false);
  });

  it('but not if a version is skipped', () => {
    expect(mayFollow({ ...after('1,2'), version: 2 }, initial)).toBe(false);
    expect(mayFollow(initial, initial)).toBe(false);
  });

  it('but not if it reuses the id of an earlier member', () => {
    const without = after('1,2');
    expect(mayFollow(after('1,2,3', without), without)).toBe(false);
    expect(mayFollow(after('1,2,4', without), without)).toBe(true);
    expect(mayFollow({ ...after('1,2,4', without), highestId: 3 }, without)).toBe(false);
    expect(mayFollow({ ...after('1', without), highestId: 2 }, without)).toBe(false);
  });
});

it('voters() leaves out learners', () => {
  expect(voters(after('1,2,4?'))).toEqual([1, 2]);
});

// This rule makes it safe to change one voter at a time; see decision 0010.
it('every quorum of a configuration shares a member with every quorum of the next one', () => {
  const subsets = (ids: readonly number[]): number[][] =>
    ids.reduce<number[][]>((sets, id) => [...sets, ...sets.map((set) => [...set, id])], [[]]);
  const quorums = (ids: readonly number[]): number[][] => subsets(ids).filter((set) => set.length > ids.length / 2);
  for (let size = 1; size <= 6; size++) {
    const before = Array.from({ length: size }, (_, index) => index);
    const grown = [...before, size];
    for (const quorum of quorums(before)) {
      for (const other of quorums(grown)) expect(quorum.some((id) => other.includes(id))).toBe(true);
    }
  }
});
