import { changeTo, initialConfiguration, type Configuration } from './configuration';
import { Membership } from './membership';

const initial = initialConfiguration([1, 2, 3].map((replicaId) => ({ replicaId })));
const added: Configuration = {
  version: 1,
  members: [...initial.members, { replicaId: 4, learner: true }],
  highestId: 4,
};
const promoted: Configuration = {
  version: 2,
  members: added.members.map((member) => ({ ...member, learner: false })),
  highestId: 4,
};

describe('Membership', () => {
  it('uses the initial configuration until the log changes it', () => {
    const membership = new Membership(1, { members: [1, 2, 3] });
    expect(membership.current.voterIds).toEqual([1, 2, 3]);
    membership.delivered(5, changeTo(added));
    expect(membership.current.voterIds).toEqual([1, 2, 3]);
    expect(membership.current.others).toEqual([2, 3, 4]);
    membership.delivered(6, changeTo(promoted));
    expect(membership.current.voterIds).toEqual([1, 2, 3, 4]);
    expect(membership.version).toBe(2);
  });

  it('accepts messages from unknown new members, but not from removed ones', () => {
    const membership = new Membership(1, { members: [1, 2, 3] });
    expect(membership.acceptsFrom(9)).toBe(true);
    membership.delivered(1, changeTo({ version: 1, members: initial.members.slice(0, 2), highestId: 3 }));
    expect([2, 3, 4].map((id) => membership.acceptsFrom(id))).toEqual([true, false, true]);
  });

  it('lets a new replica lead only after it has read in its log that it votes', () => {
    const newer = { ...promoted, version: 3 };
    const membership = new Membership(4, { members: [1, 2, 3], configuration: newer, joining: true });
    expect(membership.current.voterIds).toEqual([1, 2, 3, 4]);
    membership.delivered(5, changeTo(added));
    membership.delivered(6, changeTo(promoted));
    expect(membership.mayLead).toBe(false);
    membership.delivered(7, changeTo(newer));
    expect(membership.mayLead).toBe(true);
  });

  it('throws if this replica is not a member', () => {
    expect(() => new Membership(4, { members: [1, 2, 3] })).toThrow('replica-is-a-member');
  });

  it('throws if the log skips a configuration change', () => {
    const membership = new Membership(1, { members: [1, 2, 3] });
    expect(() => membership.delivered(1, changeTo(promoted))).toThrow('configuration-follows-the-log');
  });

  it('throws if the log changes two voters at once', () => {
    const membership = new Membership(1, { members: [1, 2, 3] });
    const lone = { version: 1, members: initial.members.slice(0, 1), highestId: 3 };
    expect(() => membership.delivered(1, changeTo(lone))).toThrow('adjacent-quorums-overlap');
  });
});
