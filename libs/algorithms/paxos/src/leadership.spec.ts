import type { Effects } from './effects';
import { withFencingBallot } from './fencing';
import { Group } from './testing/group';
import { ballot, value } from './testing/values';

function accepts({ sendNow }: Effects): number[] {
  return sendNow.flatMap(({ to, message }) => (message.kind === 'accept' && to === 2 ? [message.instance] : []));
}

describe('a leader', () => {
  it('delivers the instances that got their quorum before it passed an earlier one by a learned value', () => {
    const voted = (instance: number, text: string) =>
      ({ kind: 'voted', instance, ballot: ballot('1.3'), value: value(text) }) as const;
    const logs = [[{ kind: 'learned', instance: 2, value: value('b') } as const], [voted(1, 'a'), voted(2, 'b')]];
    const group = new Group(3, {}, logs);
    for (const id of [1, 2]) group.step(id, { kind: 'leader-lost' });
    group.pool = group.pool.filter(({ from }) => from === 1);
    const runWithoutVotes = () =>
      group.run(({ to, from, message }) => to !== 3 && (from !== 2 || message.kind !== 'accepted'));
    runWithoutVotes();
    group.tick(1, 5);
    runWithoutVotes();
    for (const instance of [3, 1, 2])
      group.receive(1, 2, { kind: 'accepted', ballot: group.replica(1).promised, instance, chosenThrough: 0 });
    expect([group.replica(1).chosenThrough, group.replica(1).leads]).toEqual([2, false]);
    group.tick(1);
    expect(group.replica(1).leads).toBe(true);
  });

  it('sends accepts at once, and counts its own vote once it is on disk', () => {
    const group = new Group(3).elect(1);
    const { token, effects } = group.propose(1, 'x');
    expect(effects.sendNow.map(({ to }) => to)).toEqual([2, 3]);
    expect(effects.persist).toMatchObject([{ kind: 'voted', instance: 2 }]);
    expect(effects.send).toMatchObject([{ to: 1, message: { kind: 'accepted', instance: 2 } }]);
    group.runAmong(2, 3);
    group.receive(1, 2, { kind: 'accepted', ballot: ballot('1.1'), instance: 2, chosenThrough: 0 });
    expect(group.outcome(token)).toBeUndefined();
    group.receive(1, 1, { kind: 'accepted', ballot: ballot('1.1'), instance: 2, chosenThrough: 0 });
    expect(group.outcome(token)).toEqual({ token, outcome: 'chosen', instance: 2 });
  });

  it('opens instances up to its window, and queues proposals up to its limit', () => {
    const group = new Group(3, { windowInstances: 2, queueMax: 1 }).elect(1);
    const proposals = ['a', 'b', 'c', 'd'].map((text) => group.propose(1, text));
    expect(proposals.map(({ effects }) => accepts(effects))).toEqual([[2], [3], [], []]);
    expect(group.settled).toEqual([{ token: proposals[3]!.token, outcome: 'overloaded' }]);
    group.run();
    expect(proposals.slice(0, 3).map(({ token }) => group.outcome(token))).toMatchObject([
      { outcome: 'chosen', instance: 2 },
      { outcome: 'chosen', instance: 3 },
      { outcome: 'chosen', instance: 4 },
    ]);
  });

  it('transfers leadership to a member with the whole log, and rejects waiting proposals', () => {
    const group = new Group(3).elect(1);
    const open = group.propose(1, 'x');
    const transfer = group.transfer(1, 2);
    const late = group.propose(1, 'y');
    expect(accepts(late.effects)).toEqual([]);
    group.run();
    expect(group.replica(2)).toMatchObject({ leads: true, chosenThrough: 3 });
    expect(group.outcome(open.token)).toMatchObject({ outcome: 'chosen' });
    expect(group.outcome(late.token)).toMatchObject({ outcome: 'not-leader' });
    expect(group.outcome(transfer)).toMatchObject({ outcome: 'transferred' });
  });

  // Invariant `transfer-is-bounded`.
  it('resumes its work if no member takes over in time', () => {
    const group = new Group(3).elect(1);
    const transfer = group.transfer(1, 3);
    group.runAmong(1, 2);
    const { token } = group.propose(1, 'x');
    group.tick(1, 20);
    group.runAmong(1, 2);
    expect(group.outcome(transfer)).toMatchObject({ outcome: 'not-transferred' });
    expect(group.outcome(token)).toMatchObject({ outcome: 'chosen', instance: 2 });
  });

  it('cancels a transfer when another one starts, and rejects a transfer to an unknown member', () => {
    const group = new Group(3).elect(1);
    const tokens = [3, 2, 1, 9].map((to) => group.transfer(1, to));
    expect(tokens.map((token) => group.outcome(token)?.outcome)).toEqual([
      'not-transferred',
      undefined,
      'transferred',
      'not-transferred',
    ]);
    const rejected = group.transfer(2, 1);
    expect(group.outcome(rejected)).toMatchObject({ outcome: 'not-leader' });
  });

  it('rejects a change that does not follow from the current configuration', () => {
    const group = new Group(3).elect(1);
    const [first, second] = [group.change(1, [1, 2]), group.change(1, [1, 3])];
    const { token } = group.propose(1, 'x');
    group.run();
    expect([first, second, token].map((each) => group.outcome(each)?.outcome)).toEqual([
      'chosen',
      'conflict',
      'chosen',
    ]);
    expect(group.replica(2).configuration.members.map(({ replicaId }) => replicaId)).toEqual([1, 2]);
    expect(group.step(2, { kind: 'change', token: 99, configuration: group.replica(2).configuration }).settled).toEqual(
      [{ token: 99, outcome: 'not-leader' }],
    );
  });

  it('counts votes with the configuration of each instance', () => {
    const group = new Group(3).elect(1);
    group.change(1, [1, 2, 3, 4]);
    group.runAmong(1, 2);
    const { token } = group.propose(1, 'x');
    group.runAmong(1, 2);
    expect(group.outcome(token)).toBeUndefined(); // Two of four voters are no majority.
    group.tick(1, 5);
    group.runAmong(1, 2, 3);
    expect(group.outcome(token)).toMatchObject({ outcome: 'chosen' });
  });

  it('steps down if its own vote does not reach its disk in time, even if all others answer', () => {
    const group = new Group(3).elect(1);
    const { token } = group.propose(1, 'x');
    for (let tick = 1; tick <= 20; tick++) {
      const { token: read } = group.read(1);
      // The votes of replica 1 never reach its own disk. The other members vote and confirm as usual.
      group.run(({ from, to, message }) => !(from === 1 && to === 1 && message.kind === 'accepted'));
      expect(group.outcome(read)).toMatchObject({ outcome: 'read-ready' });
      expect(group.replica(1).role).toBe('leader');
      group.tick(1);
    }
    expect(group.replica(1).role).toBe('follower');
    expect(group.outcome(token)).toMatchObject({ outcome: 'unknown' });
  });

  it('answers proposals in order, even if votes arrive out of order', () => {
    const group = new Group(3).elect(1);
    const [a, b] = [group.propose(1, 'a'), group.propose(1, 'b')];
    group.run(({ message }) => !('instance' in message) || message.instance === 3);
    expect(group.settled).toEqual([]);
    group.tick(1, 5);
    group.receive(1, 1, { kind: 'accepted', ballot: ballot('1.1'), instance: 2, chosenThrough: 0 });
    group.run();
    expect(group.settled.map(({ token }) => token)).toEqual([a.token, b.token]);
  });

  it('ignores votes for its earlier ballots', () => {
    const group = new Group(3).elect(1);
    group.receive(1, 2, { kind: 'nack', ballot: ballot('1.1'), promised: ballot('4.2') });
    group.elect(1);
    expect(group.replica(1)).toMatchObject({ leads: true, promised: ballot('5.1') });
    const { token } = group.propose(1, 'y');
    group.runAmong(1);
    group.receive(1, 2, { kind: 'accepted', ballot: ballot('1.1'), instance: 3, chosenThrough: 0 });
    expect(group.outcome(token)).toBeUndefined();
    group.receive(1, 2, { kind: 'accepted', ballot: ballot('5.1'), instance: 3, chosenThrough: 0 });
    expect(group.outcome(token)).toMatchObject({ outcome: 'chosen' });
  });

  it('sends the watermark with the next accept, or alone if no accept is due', () => {
    const group = new Group(3).elect(1);
    group.propose(1, 'a');
    group.propose(1, 'b');
    group.runAmong(1, 2);
    expect(group.replica(2).chosenThrough).toBe(3);
    const { effects } = group.propose(1, 'c');
    expect(effects.sendNow.map(({ message }) => message)).toEqual(
      [2, 3].map(() => ({
        kind: 'accept',
        ballot: ballot('1.1'),
        instance: 4,
        value: withFencingBallot(value('c'), ballot('1.1')),
        chosenThrough: 3,
      })),
    );
  });

  it.each([
    [100, 5],
    [128 << 10, 15],
  ])('resends a value of %i bytes after %i ticks', (bytes, ticks) => {
    const group = new Group(3).elect(1);
    group.propose(1, 'x'.repeat(bytes));
    const copies = (): number => group.pool.filter(({ to, message }) => to === 2 && message.kind === 'accept').length;
    group.tick(1, ticks - 1);
    expect(copies()).toBe(1);
    group.tick(1, 1);
    expect(copies()).toBe(2);
  });

  it('resends the watermark until every member has confirmed it, and then needs no ticks', () => {
    const group = new Group(3).elect(1);
    group.propose(1, 'a');
    group.run(({ message }) => message.kind !== 'chosen');
    expect(group.replica(1).needsTicks).toBe(true);
    group.tick(1, 5);
    expect(group.pool.map(({ to, message }) => [to, message.kind])).toEqual([
      [2, 'chosen'],
      [3, 'chosen'],
    ]);
    group.run();
    expect(group.replicas.map(({ chosenThrough }) => chosenThrough)).toEqual([2, 2, 2]);
    expect(group.replicas.map(({ needsTicks }) => needsTicks)).toEqual([false, false, false]);
  });

  it('keeps leading as long as a majority answers', () => {
    const group = new Group(3, { electionTicks: 4, retransmitTicks: 2 }).elect(1);
    for (let round = 0; round < 10; round++) {
      group.propose(1, 'x');
      group.runAmong(1, 2);
      group.tick(1, 2);
      group.runAmong(1, 2);
    }
    expect(group.replica(1).leads).toBe(true);
  });

  // A heartbeat proves only that a node is alive. Only answers to accept and confirm messages prove that the node follows this leader.
  it('steps down if no majority answers its accepts, even if other messages arrive', () => {
    const group = new Group(5, { electionTicks: 4, retransmitTicks: 2 }).elect(1);
    const { token } = group.propose(1, 'x');
    for (let tick = 0; tick < 4; tick++) {
      group.run(({ message }) => message.kind !== 'accept');
      for (const from of [2, 3, 4, 5]) {
        group.receive(1, from, { kind: 'chosen-reply', ballot: ballot('1.1'), chosenThrough: 0 });
      }
      group.tick(1);
    }
    expect(group.replica(1).role).toBe('follower');
    expect(group.outcome(token)).toEqual({ token, outcome: 'unknown' });
  });

  it('steps down if no majority confirms its reads', () => {
    const group = new Group(3, { electionTicks: 4 }).elect(1);
    const { token } = group.read(1);
    group.pool = [];
    group.tick(1, 4);
    expect(group.replica(1).role).toBe('follower');
    expect(group.outcome(token)).toEqual({ token, outcome: 'not-leader' });
  });

  it('steps down on any message with a higher ballot', () => {
    const depose: ((group: Group) => void)[] = [
      (group) => group.receive(1, 2, { kind: 'nack', ballot: ballot('1.1'), promised: ballot('2.3') }),
      (group) => group.receive(1, 3, { kind: 'prepare', ballot: ballot('2.3'), firstInstance: 1 }),
      (group) => group.receive(1, 3, { kind: 'chosen', ballot: ballot('2.3'), chosenThrough: 0 }),
      (group) => group.receive(1, 3, { kind: 'confirm', ballot: ballot('2.3'), round: 1 }),
      (group) => group.step(1, { kind: 'leader-reported', ballot: ballot('2.3'), chosenThrough: 0 }),
      (group) =>
        group.receive(1, 3, {
          kind: 'accept',
          ballot: ballot('2.3'),
          instance: 1,
          value: value('y'),
          chosenThrough: 0,
        }),
    ];
    for (const how of depose) {
      const group = new Group(3, { windowInstances: 1 }).elect(1);
      const tokens = [group.propose(1, 'sent').token, group.propose(1, 'queued').token, group.read(1).token];
      how(group);
      expect(group.replica(1).role).toBe('follower');
      expect(tokens.map((token) => group.outcome(token)?.outcome)).toEqual(['unknown', 'not-leader', 'not-leader']);
    }
  });

  it('serves neither reads nor proposals until the values from phase 1 are chosen', () => {
    const group = new Group(3).elect(1);
    group.propose(1, 'x');
    group.run(({ from, to }) => from === 1 && to === 2);
    for (const id of [2, 3]) group.step(id, { kind: 'leader-lost' });
    group.pool = group.pool.filter(({ from, message }) => from === 3 || message.kind !== 'pre-vote');
    group.run(({ from, to, message }) => from !== 1 && to !== 1 && message.kind !== 'accept');
    expect(group.replica(3)).toMatchObject({ role: 'leader', leads: false });
    const [read, proposal] = [group.read(3), group.propose(3, 'y')];
    expect(read.effects.sendNow).toEqual([]);
    expect(proposal.effects.sendNow).toEqual([]);
    group.tick(3, 5);
    group.runAmong(2, 3);
    expect(group.replica(3).leads).toBe(true);
    expect(group.outcome(read.token)).toEqual({ token: read.token, outcome: 'read-ready', instance: 3 });
    expect(group.outcome(proposal.token)).toEqual({ token: proposal.token, outcome: 'chosen', instance: 4 });
  });

  it('learns nothing by catch-up after its floor', () => {
    const group = new Group(3).elect(1);
    const entries = [{ instance: 2, value: value('y') }];
    expect(group.receive(1, 3, { kind: 'catch-up-reply', entries, chosenThrough: 2 }).persist).toEqual([]);
    const { token } = group.propose(1, 'x');
    group.runAmong(1, 2);
    expect(group.outcome(token)).toMatchObject({ outcome: 'chosen', instance: 2 });
  });

  // Replica 1 starts with an empty store. Its log contains a vote for instance 1 and the chosen value of instance 2.
  it('skips instances that it knew to be chosen before its own votes for them returned', () => {
    const votes = [1, 2].map((instance) => ({
      kind: 'voted' as const,
      instance,
      ballot: ballot('1.3'),
      value: value(`v${instance}`),
    }));
    const learned = { kind: 'learned', instance: 2, value: value('v2') } as const;
    const group = new Group(3, {}, [[votes[0]!, learned], votes, votes]).elect(1);
    expect(group.replica(1)).toMatchObject({ leads: true, chosenThrough: 3 });
    const { token } = group.propose(1, 'x');
    group.run();
    expect(group.outcome(token)).toMatchObject({ outcome: 'chosen', instance: 4 });
  });

  it('proposes nothing in instances that it learned to be chosen after its promise', () => {
    const group = new Group(3);
    for (const id of [1, 2]) group.step(id, { kind: 'leader-lost' });
    group.run(({ to, message }) => to === 1 && message.kind === 'pre-vote');
    group.receive(1, 2, {
      kind: 'pre-vote-reply',
      ballot: ballot('1.1'),
      granted: true,
      promised: ballot('0.0'),
      chosenThrough: 0,
    });
    group.run(({ from, to }) => from === 1 && to === 1);
    const entries = [{ instance: 1, value: value('chosen') }];
    group.receive(1, 3, { kind: 'catch-up-reply', entries, chosenThrough: 1 });
    const votes = [{ instance: 1, ballot: ballot('0.3'), value: value('lost') }];
    const { persist } = group.receive(1, 2, {
      kind: 'promise',
      ballot: ballot('1.1'),
      firstInstance: 1,
      page: 0,
      last: true,
      votes,
      chosenThrough: 0,
    });
    expect(group.replica(1).role).toBe('leader');
    expect(persist).toEqual([]);
  });

  it('steps down if the values up to its floor cannot be fetched', () => {
    const group = new Group(3, { electionTicks: 4 }).elect(1);
    group.propose(1, 'x');
    group.runAmong(1, 2);
    for (const id of [2, 3]) group.step(id, { kind: 'leader-lost' });
    group.pool = group.pool.filter(({ from, message }) => from === 3 || message.kind !== 'pre-vote');
    group.run(({ from, to, message }) => from !== 1 && to !== 1 && message.kind !== 'catch-up-reply');
    expect(group.replica(3)).toMatchObject({ role: 'leader', leads: false, needsTicks: true });
    group.tick(3, 4);
    expect(group.replica(3).role).toBe('follower');
  });
});
