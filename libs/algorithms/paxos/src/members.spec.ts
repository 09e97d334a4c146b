import { Members, NO_ANSWERS } from './members';

describe('Members', () => {
  // Lamport, "Paxos Made Simple", §2.2: any two quorums share an acceptor.
  it.each([
    [1, 1],
    [2, 2],
    [3, 2],
    [4, 3],
    [5, 3],
    [7, 4],
  ])('%i voters need %i answers for a quorum', (count, quorum) => {
    const ids = Array.from({ length: count }, (_, index) => index + 1);
    const members = new Members(1, ids);
    let answers = NO_ANSWERS;
    for (const id of ids) {
      answers = members.with(answers, id);
      expect(members.isQuorum(answers)).toBe(id >= quorum);
    }
  });

  it('needs a majority of the old voters and of the new voters in a joint configuration', () => {
    const members = new Members(1, [1, 2, 3, 4], [], { before: [1, 2, 3], after: [1, 2, 4] });
    const isQuorum = (ids: string): boolean =>
      members.isQuorum(Array.from(ids).reduce((answers, id) => members.with(answers, Number(id)), NO_ANSWERS));
    expect(['12', '13', '14', '23', '24', '34', '134', '234'].filter(isQuorum)).toEqual(['12', '134', '234']);
  });

  it('counts each voter once, and nobody else', () => {
    const members = new Members(1, [1, 2, 3]);
    expect(members.isQuorum(members.with(members.with(NO_ANSWERS, 2), 2))).toBe(false);
    expect(members.with(NO_ANSWERS, 9)).toBe(NO_ANSWERS);
    expect(members.answered(members.with(NO_ANSWERS, 3), 3)).toBe(true);
    expect(members.answered(members.with(NO_ANSWERS, 3), 2)).toBe(false);
  });

  it('returns the other members in turn, and none in a group of one', () => {
    const members = new Members(2, [1, 2, 3]);
    expect(members.nextOther(1)).toBe(3);
    expect(members.nextOther(3)).toBe(1);
    expect(new Members(1, [1]).nextOther(1)).toBeUndefined();
  });

  it('throws if a member is listed twice, or as both voter and learner', () => {
    expect(() => new Members(1, [1, 2, 2])).toThrow('members-are-distinct');
    expect(() => new Members(1, [1, 2], [2])).toThrow('learners-never-count');
  });
});

describe('the partners of a replica', () => {
  it.each([
    ['both other voters of three', new Members(1, [1, 2, 3], [4]), [2, 3]],
    ['none among five', new Members(1, [1, 2, 3, 4, 5]), []],
    ['none for a learner', new Members(4, [1, 2, 3], [4]), []],
    [
      'only a voter of both sides in a joint',
      new Members(1, [1, 2, 3, 4], [], { before: [1, 2, 3], after: [1, 2, 4] }),
      [2],
    ],
  ])('are %s', (_, members, partners) => {
    expect(members.partners).toEqual(partners);
  });
});
