import {
  afterJoint,
  changeIn,
  changeTo,
  hasQuorum,
  initialConfiguration,
  mayFollow,
  voters,
  type Configuration,
} from './configuration';
import { successor } from './testing/format';
import { NO_OP } from './value';

const initial = initialConfiguration([1, 2, 3].map((replicaId) => ({ replicaId })));

function after(text: string, before: Configuration = initial): Configuration {
  return successor(before, text);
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

// Ongaro, "Consensus: Bridging Theory and Practice", §4.3.
describe('a joint configuration', () => {
  const learning = after('1,2,3,4?');
  const joint = after('1,2,3-,4+', learning);

  it.each(['1,2,3-,4+', '1,2,3!,4+', '1-,2-,3-,4+,5+,6+'])('(%s) may follow (1,2,3,4?)', (text) => {
    expect(mayFollow(after(text, learning), learning)).toBe(true);
  });

  it.each([
    ['drops an old voter at once', '1,2-,4+'],
    ['counts a learner among the old voters', '1,2,3-,4'],
    ['has no new voters', '1-,2-,3!,4?'],
    ['marks a learner', '1,2,3-,4?+'],
  ])('is rejected if it %s', (_, text) => {
    expect(mayFollow(after(text, learning), learning)).toBe(false);
  });

  it('ends with its new voters', () => {
    expect(afterJoint(joint)).toEqual(after('1,2,3?,4', joint));
    expect(afterJoint(after('1,2,3!,4+', learning))).toEqual(after('1,2,4', joint));
    expect(mayFollow(afterJoint(joint), joint)).toBe(true);
  });

  it.each(['1,2,3,4', '1,2,3,4?', '1,2', '1,2,3-,4+'])('is not followed by (%s)', (text) => {
    expect(mayFollow(after(text, joint), joint)).toBe(false);
  });
});

// Invariant `adjacent-quorums-overlap`, on which the proof in decision 0010 rests.
it('every quorum of a configuration shares a member with every quorum of each configuration that may follow', () => {
  const ids = [1, 2, 3, 4];
  const lists = ids.reduce<string[][]>(
    (shorter, id) => shorter.flatMap((list) => ['', '?', '+', '-'].map((mark) => [...list, `${id}${mark}`])),
    [[]],
  );
  const all = lists.map((list) => {
    const configuration = after(list.join());
    const sets = Array.from({ length: 2 ** ids.length }, (_, bits) => bits);
    const quorums = sets.filter((bits) =>
      hasQuorum(configuration, ({ replicaId }) => (bits & (1 << (replicaId - 1))) !== 0),
    );
    return { list, configuration, quorums };
  });
  const pairs = all.flatMap((a) =>
    all.filter((b) => mayFollow({ ...b.configuration, version: 2 }, a.configuration)).map((b) => [a, b] as const),
  );
  const disjoint = pairs.filter(([a, b]) => a.quorums.some((one) => b.quorums.some((other) => (one & other) === 0)));
  expect(pairs.length).toBeGreaterThan(300);
  expect(disjoint.map(([a, b]) => `${a.list.join()} to ${b.list.join()}`)).toEqual([]);
});
