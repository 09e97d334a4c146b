import { initialConfiguration } from './configuration';
import { Replica } from './replica';
import { Group } from './testing/group';
import { ballot, value } from './testing/values';

const configuration = initialConfiguration([{ replicaId: 1 }, { replicaId: 2 }, { replicaId: 3 }]);

describe('a replica', () => {
  it('is elected, and announces itself to all members', () => {
    const group = new Group(3).elect(2);
    expect(group.replicas.map(({ role }) => role)).toEqual(['follower', 'leader', 'follower']);
    expect(group.replicas.map(({ leaderBallot }) => leaderBallot)).toEqual([1, 2, 3].map(() => ballot('1.2')));
    expect(group.replicas.map(({ needsTicks }) => needsTicks)).toEqual([false, false, false]);
  });

  it('elects itself in a group of one', () => {
    const group = new Group(1);
    group.step(1, { kind: 'leader-lost' });
    group.run();
    expect(group.replica(1).leads).toBe(true);
    const { token } = group.propose(1, 'x');
    group.run();
    expect(group.outcome(token)).toMatchObject({ outcome: 'chosen', instance: 2 });
    expect(group.replica(1).needsTicks).toBe(false);
  });

  it('rejects proposals and reads unless it is a leader or a candidate', () => {
    const group = new Group(3).elect(2);
    const tokens = [group.propose(1, 'x').token, group.read(1).token];
    expect(tokens.map((token) => group.outcome(token)?.outcome)).toEqual(['not-leader', 'not-leader']);
  });

  describe('as a candidate', () => {
    it('queues requests, and rejects them if its campaign fails', () => {
      const group = new Group(3, { electionTicks: 3 });
      group.step(1, { kind: 'leader-lost' });
      const tokens = [group.propose(1, 'x').token, group.read(1).token];
      expect(group.settled).toEqual([]);
      group.tick(1, 3);
      expect(tokens.map((token) => group.outcome(token)?.outcome)).toEqual(['not-leader', 'not-leader']);
      expect(group.replica(1)).toMatchObject({ role: 'follower', needsTicks: false });
    });

    it('rejects a proposal that was made during its previous leadership', () => {
      const group = new Group(3).elect(1);
      group.receive(1, 2, { kind: 'take-over', ballot: ballot('2.2') });
      expect(group.replica(1).role).toBe('candidate');
      const { settled } = group.step(1, { kind: 'propose', token: 99, value: value('x'), ballot: ballot('1.1') });
      expect(settled).toEqual([{ token: 99, outcome: 'not-leader' }]);
    });

    it('campaigns above every ballot that it has seen, and logs its ballot before the prepare', () => {
      const group = new Group(3);
      group.receive(1, 2, { kind: 'nack', ballot: ballot('1.1'), promised: ballot('8.2') });
      group.step(1, { kind: 'leader-lost' });
      const grant = {
        kind: 'pre-vote-reply',
        ballot: ballot('9.1'),
        granted: true,
        promised: ballot('8.2'),
        chosenThrough: 0,
      } as const;
      const effects = group.receive(1, 2, grant);
      expect(effects.sendNow).toEqual([]);
      expect(effects.persist).toEqual([{ kind: 'promised', ballot: ballot('9.1') }]);
      expect(effects.send.map(({ message }) => message.kind)).toEqual(['prepare', 'prepare', 'prepare']);
    });

    it('never uses a round twice, wherever it crashed', () => {
      const group = new Group(3);
      group.elect(1);
      const restarted = new Replica({ self: 1, members: [1, 2, 3] });
      restarted.restore({ kind: 'promised', ballot: ballot('1.1') });
      restarted.restored(0);
      const effects = restarted.step({ kind: 'leader-lost' });
      expect(effects.sendNow[0]?.message).toEqual({ kind: 'pre-vote', ballot: ballot('2.1') });
    });

    it('gives up when it hears from a live leader', () => {
      const group = new Group(3).elect(2);
      group.step(1, { kind: 'leader-lost' });
      group.pool = [];
      group.propose(2, 'x');
      group.run();
      expect(group.replica(1)).toMatchObject({ role: 'follower', leaderBallot: ballot('1.2'), chosenThrough: 2 });
    });

    it('ignores promises for its other ballots', () => {
      const group = new Group(3, {}, [[{ kind: 'promised', ballot: ballot('4.1') }]]);
      group.step(1, { kind: 'leader-lost' });
      group.receive(1, 2, {
        kind: 'pre-vote-reply',
        ballot: ballot('5.1'),
        granted: true,
        promised: ballot('4.1'),
        chosenThrough: 0,
      });
      group.runAmong(1);
      const promise = { kind: 'promise', firstInstance: 1, page: 0, last: true, votes: [], chosenThrough: 0 } as const;
      group.receive(1, 2, { ...promise, ballot: ballot('4.1') });
      expect(group.replica(1).role).toBe('candidate');
      group.receive(1, 2, { ...promise, ballot: ballot('5.1') });
      expect(group.replica(1).role).toBe('leader');
    });

    it('steps down on a nack', () => {
      const group = new Group(3);
      group.step(1, { kind: 'leader-lost' });
      group.step(2, { kind: 'leader-lost' });
      group.run(({ message }) => message.kind.startsWith('pre-vote'));
      expect(group.replica(1).role).toBe('candidate');
      group.receive(1, 3, { kind: 'nack', ballot: ballot('1.1'), promised: ballot('7.3') });
      expect(group.replica(1).role).toBe('follower');
    });
  });

  describe('on a pre-vote', () => {
    function granted(group: Group, to: number, from: number, by: string): boolean {
      const { sendNow } = group.receive(to, from, { kind: 'pre-vote', ballot: ballot(by) });
      return sendNow.some(({ message }) => message.kind === 'pre-vote-reply' && message.granted);
    }

    it('rejects it while it hears its leader, unless the leader itself asks', () => {
      const group = new Group(3).elect(2);
      expect(granted(group, 1, 3, '5.3')).toBe(false);
      expect(granted(group, 2, 3, '5.3')).toBe(false);
      expect(granted(group, 1, 2, '5.2')).toBe(true);
    });

    it('grants it after losing its leader, if the ballot is above its promise', () => {
      const group = new Group(3).elect(2);
      group.step(1, { kind: 'leader-lost' });
      expect(granted(group, 1, 3, '1.2')).toBe(false);
      expect(granted(group, 1, 3, '1.3')).toBe(true);
      expect(group.replica(1).promised).toEqual(ballot('1.2')); // A pre-vote changes nothing.
    });
  });

  describe('when a peer reports that it leads', () => {
    it('follows that leader, and fetches missing values', () => {
      const group = new Group(3).elect(2);
      group.propose(2, 'x');
      group.runAmong(2, 3);
      group.step(1, { kind: 'leader-reported', ballot: ballot('1.2'), chosenThrough: 2 });
      expect(group.replica(1)).toMatchObject({ chosenThrough: 1, needsTicks: true });
      group.run();
      expect(group.replica(1)).toMatchObject({ chosenThrough: 2, needsTicks: false, leaderBallot: ballot('1.2') });
    });

    it('sends a nack if it has promised a higher ballot', () => {
      const group = new Group(3).elect(2);
      group.elect(3, 1, 3);
      group.step(1, { kind: 'leader-reported', ballot: ballot('1.2'), chosenThrough: 0 });
      expect(group.pool).toMatchObject([{ to: 2, message: { kind: 'nack', promised: { replica: 3 } } }]);
      group.run();
      expect(group.replica(2).role).toBe('follower');
    });
  });

  describe('ignores', () => {
    it('messages of a removed replica', () => {
      const group = new Group(3).elect(1);
      group.change(1, [1, 2]);
      group.run();
      expect(group.receive(2, 3, { kind: 'prepare', ballot: ballot('5.3'), firstInstance: 1 }).send).toEqual([]);
      group.step(2, { kind: 'leader-reported', ballot: ballot('5.3'), chosenThrough: 7 });
      expect(group.replica(2)).toMatchObject({ leaderBallot: ballot('1.1'), needsTicks: false });
    });

    it('a ballot from a replica that does not own it', () => {
      const group = new Group(3).elect(2);
      group.receive(1, 3, { kind: 'prepare', ballot: ballot('5.2'), firstInstance: 1 });
      group.receive(1, 3, { kind: 'accept', ballot: ballot('1.2'), instance: 1, value: value('y'), chosenThrough: 0 });
      group.receive(1, 3, { kind: 'chosen', ballot: ballot('5.2'), chosenThrough: 4 });
      expect(group.replica(1)).toMatchObject({
        promised: ballot('1.2'),
        leaderBallot: ballot('1.2'),
        needsTicks: false,
      });
    });

    it('answers that are meant for another role', () => {
      const group = new Group(3).elect(2);
      const own = ballot('1.2');
      group.receive(1, 2, {
        kind: 'promise',
        ballot: own,
        firstInstance: 1,
        page: 0,
        last: true,
        votes: [],
        chosenThrough: 0,
      });
      group.receive(1, 2, { kind: 'accepted', ballot: own, instance: 1, chosenThrough: 0 });
      group.receive(1, 2, { kind: 'confirmed', ballot: own, round: 1 });
      group.receive(1, 2, { kind: 'pre-vote-reply', ballot: own, granted: true, promised: own, chosenThrough: 0 });
      group.receive(2, 1, {
        kind: 'promise',
        ballot: own,
        firstInstance: 1,
        page: 0,
        last: true,
        votes: [],
        chosenThrough: 9,
      });
      expect(group.replicas.map(({ role }) => role)).toEqual(['follower', 'leader', 'follower']);
      expect(group.replica(2).chosenThrough).toBe(1); // The leader's own empty value.
    });
  });

  it('asks all peers in turn for missing values', () => {
    const group = new Group(4, { retransmitTicks: 1 });
    group.step(1, { kind: 'leader-reported', ballot: ballot('1.2'), chosenThrough: 3 });
    group.tick(1, 3);
    expect(group.pool.map(({ to, message }) => [to, message.kind])).toEqual([2, 3, 4, 2].map((to) => [to, 'catch-up']));
  });

  it('catches up over many pages', () => {
    const group = new Group(3, { pageBytes: 1 }).elect(2);
    for (let count = 0; count < 20; count++) group.propose(2, 'x');
    group.runAmong(2, 3);
    group.step(1, { kind: 'leader-reported', ballot: ballot('1.2'), chosenThrough: 21 });
    group.run();
    expect(group.replica(1).chosenThrough).toBe(21);
  });

  it('ignores ticks that it does not need', () => {
    const group = new Group(3).elect(2);
    for (const id of [1, 2, 3]) expect(group.step(id, { kind: 'tick' }).sendNow).toEqual([]);
  });

  describe('as a leader whose quorum has truncated missing values', () => {
    /** Creates a group whose new leader is missing chosen values. The other member of its quorum has already truncated them. */
    function behind(): Group {
      const group = new Group(3, { tailInstances: 0 }).elect(1);
      group.propose(1, 'a');
      group.propose(1, 'b');
      group.runAmong(1, 2);
      group.step(2, { kind: 'truncate', flushedThrough: 3 });
      group.elect(3, 2, 3);
      expect(group.replica(3)).toMatchObject({ role: 'leader', leads: false, chosenThrough: 1 });
      return group;
    }

    it('serves once a snapshot has brought it to its floor', () => {
      const group = behind();
      const { token } = group.read(3);
      group.step(3, { kind: 'snapshot-installed', through: 3, term: ballot('1.1'), configuration });
      group.runAmong(2, 3);
      expect(group.outcome(token)).toMatchObject({ outcome: 'read-ready', instance: 4 });
    });

    it('steps down if a snapshot takes it past its floor, where only votes for its own ballot are certain', () => {
      const group = behind();
      group.step(3, { kind: 'snapshot-installed', through: 4, term: ballot('1.1'), configuration });
      expect(group.replica(3)).toMatchObject({ role: 'follower', chosenThrough: 4 });
    });

    it('steps down after one election timeout if they truncate a value above its floor, which it cannot get votes for', () => {
      const group = new Group(3, { tailInstances: 0 }).elect(1);
      group.propose(1, 'a');
      group.run(({ to, message }) => to !== 3 && message.kind !== 'chosen');
      for (const id of [2, 3]) group.step(id, { kind: 'leader-lost' });
      group.run(({ from, to, message }) => to !== 1 && message.kind !== (from === 2 ? 'pre-vote' : 'accept'));
      group.step(1, { kind: 'truncate', flushedThrough: 2 });
      group.step(2, { kind: 'snapshot-installed', through: 2, term: ballot('1.1'), configuration });
      for (let tick = 1; tick <= 20; tick++) {
        expect(group.replica(3)).toMatchObject({ role: 'leader', leads: false, chosenThrough: 1 });
        group.tick(3);
        group.run();
      }
      expect(group.replica(3).role).toBe('follower');
      expect(group.elect(2).replica(2).leads).toBe(true);
    });
  });

  // Invariant `votes-above-a-gap-are-bounded`.
  it('stops voting at its size limit while it is behind, and resumes once it has caught up', () => {
    const replica = new Replica({ self: 3, members: [1, 2, 3], behindBytes: 1_000 });
    replica.restored(0);
    const accept = (instance: number, chosenThrough: number): string[] =>
      replica
        .step({
          kind: 'receive',
          from: 1,
          message: { kind: 'accept', ballot: ballot('1.1'), instance, value: value('x'.repeat(300)), chosenThrough },
        })
        .send.filter(({ to }) => to === 1)
        .map(({ message }) => message.kind);
    // The replica has missed the first ten instances, and the leader has truncated them.
    const answers = Array.from({ length: 8 }, (_, index) => accept(11 + index, 10 + index));
    expect(answers.filter((kinds) => kinds.includes('accepted'))).toHaveLength(4);
    expect(replica.recordsAbove(0).map((record) => 'instance' in record && record.instance)).toEqual([11, 12, 13, 14]);
    replica.step({ kind: 'snapshot-installed', through: 17, term: ballot('1.1'), configuration });
    expect(accept(18, 17)).toEqual(['accepted']);
  });

  it('throws if the store holds less than the log has truncated', () => {
    const replica = new Replica({ self: 1, members: [1, 2, 3] });
    replica.restore({ kind: 'truncated', through: 5 });
    expect(() => replica.restored(4)).toThrow('truncated-is-applied');
  });

  // A crash may undo a snapshot that the store has not yet written to disk. The replica then needs the votes before the snapshot, and only
  // the old records contain them.
  it('throws if records would be lost that a snapshot in an unflushed store made it forget', () => {
    const replica = new Replica({ self: 1, members: [1, 2, 3] });
    replica.restore({ kind: 'voted', instance: 2, ballot: ballot('1.2'), value: value('x') });
    replica.restored(0);
    replica.step({ kind: 'snapshot-installed', through: 5, term: ballot('1.2'), configuration });
    expect(() => replica.recordsAbove(0)).toThrow('copies-start-above-truncation');
    expect(replica.recordsAbove(5)).toEqual([]);
  });

  it('starts without log records for instances that the store received by snapshot', () => {
    const replica = new Replica({ self: 1, members: [1, 2, 3] });
    replica.restored(7, 7);
    expect(replica).toMatchObject({ chosenThrough: 7, truncatedThrough: 7 });
  });
});
