import { Coordinator, type CoordinatorEffect, type CoordinatorInput, type Vote } from './coordinator';
import type { Decision } from './decision';

const txn = { id: 't', anchor: 1 };
const committed = (commitTs: bigint): Decision => ({ state: 'committed', attempt: 1, commitTs });
const aborted: Decision = { state: 'aborted', attempt: 1 };
const yes = (prepTs: bigint): Vote => ({ kind: 'yes', prepTs });

function scenario(participants: number[], retriesMax = 3) {
  const coordinator = new Coordinator({ txn, attempt: 1, participants }, retriesMax);
  const give = (...inputs: CoordinatorInput[]): readonly CoordinatorEffect[] => {
    let last: readonly CoordinatorEffect[] = [];
    for (const input of inputs) last = coordinator.step(input);
    return last;
  };
  const vote = (shard: number, answer: Vote): CoordinatorInput => ({ kind: 'voted', shard, vote: answer });
  return { coordinator, give, vote };
}

const decideOf = (effects: readonly CoordinatorEffect[]): Decision | undefined =>
  effects.flatMap((effect) => (effect.kind === 'decide' ? [effect.proposal] : []))[0];
const kinds = (effects: readonly CoordinatorEffect[]): string[] => effects.map((effect) => effect.kind);

describe('in phase 1, a coordinator', () => {
  it('asks all participants except the anchor at once', () => {
    const { give } = scenario([1, 2, 3]);
    expect(give({ kind: 'start' })).toEqual([2, 3].map((shard) => ({ kind: 'prepare', shard })));
  });

  // Gray & Lamport, §2: a transaction commits only if every participant is prepared. A majority is not enough.
  it('asks the anchor to commit only after all others have voted yes, above the highest of their timestamps', () => {
    const { give, vote } = scenario([1, 2, 3]);
    give({ kind: 'start' });
    expect(give(vote(3, yes(30n)))).toEqual([]);
    expect(give(vote(3, yes(30n)))).toEqual([]);
    expect(give(vote(2, yes(20n)))).toEqual([{ kind: 'commit-one-phase', shard: 1, afterTs: 30n }]);
  });

  it('proposes to abort after the first no, and reports to the client what the record says', () => {
    const { give, vote } = scenario([1, 2]);
    give({ kind: 'start' });
    expect(decideOf(give(vote(2, { kind: 'no', reason: 'locked', final: false })))).toEqual(aborted);
    const effects = give({ kind: 'decided', record: aborted });
    expect(effects[0]).toEqual({
      kind: 'reply',
      reply: { kind: 'outcome', outcome: aborted, conflict: true, reason: 'locked' },
    });
    expect(effects.slice(1)).toEqual([{ kind: 'resolve', shard: 2, outcome: aborted }]);
  });

  it('records nothing after a final no, and releases the locks at the other shards', () => {
    const { give, vote } = scenario([1, 2, 3]);
    expect(give({ kind: 'start' }, vote(2, { kind: 'no', reason: 'changed', final: true }))).toEqual([
      { kind: 'reply', reply: { kind: 'outcome', outcome: aborted, conflict: true, reason: 'changed' } },
      { kind: 'resolve', shard: 3, outcome: aborted },
    ]);
  });

  // Two coordinators run the same attempt. A shard voted no to this coordinator and yes to the other one.
  it('reports the commit of another coordinator of the same attempt, even after a no vote', () => {
    const { give, vote } = scenario([1, 2]);
    give({ kind: 'start' }, vote(2, { kind: 'no', reason: 'locked', final: false }));
    const [reply] = give({ kind: 'decided', record: committed(7n) });
    expect(reply).toEqual({
      kind: 'reply',
      reply: { kind: 'outcome', outcome: committed(7n), conflict: false, reason: '' },
    });
  });

  it('ends the vote if a participant knows the decision', () => {
    const { give, vote } = scenario([1, 2]);
    give({ kind: 'start' });
    expect(kinds(give(vote(2, { kind: 'decided', record: committed(7n) })))).toEqual(['reply', 'resolve']);
  });

  it('proposes to abort if a participant is unreachable or the deadline passes', () => {
    for (const input of [
      { kind: 'voted', shard: 2, vote: { kind: 'unreachable', reason: 'no quorum' } },
      { kind: 'timeout' },
    ] as const) {
      const { give, vote } = scenario([1, 2]);
      give({ kind: 'start' });
      expect(decideOf(give(input))).toEqual(aborted);
      // A yes vote that arrives after the decision changes nothing.
      expect(give(vote(2, yes(20n)))).toEqual([]);
    }
  });
});

describe('a one-phase commit', () => {
  it('is used if the anchor is the only participant', () => {
    const { give, vote } = scenario([1]);
    expect(give({ kind: 'start' })).toEqual([{ kind: 'commit-one-phase', shard: 1, afterTs: 0n }]);
    expect(kinds(give(vote(1, { kind: 'decided', record: committed(5n) })))).toEqual(['reply', 'finished']);
  });

  it('follows a prepare if the only participant is not the anchor', () => {
    expect(scenario([2]).give({ kind: 'start' })).toEqual([{ kind: 'prepare', shard: 2 }]);
  });

  it('asks the record if the answer is lost, because it may have committed', () => {
    const { give, vote } = scenario([1]);
    give({ kind: 'start' });
    expect(decideOf(give(vote(1, { kind: 'unreachable', reason: 'connection broke' })))).toEqual(aborted);
    const [reply] = give({ kind: 'decided', record: committed(5n) });
    expect(reply).toMatchObject({ reply: { kind: 'outcome', outcome: committed(5n) } });
  });

  it('also records an abort after a no vote, because another coordinator may run the same attempt', () => {
    const { give, vote } = scenario([1]);
    give({ kind: 'start' });
    expect(decideOf(give(vote(1, { kind: 'no', reason: 'locked', final: false })))).toEqual(aborted);
    expect(kinds(give({ kind: 'decided', record: aborted }))).toEqual(['reply', 'finished']);
  });
});

describe('if the anchor does not answer `decide`, the coordinator', () => {
  const deciding = (retriesMax = 3) => {
    const s = scenario([1, 2], retriesMax);
    s.give({ kind: 'start' }, s.vote(2, yes(20n)), s.vote(1, { kind: 'unreachable', reason: 'broke' }));
    return s;
  };

  it('repeats the same proposal until the anchor answers', () => {
    const { give } = deciding();
    expect(give({ kind: 'tick' })).toEqual([]); // The first request is still in flight.
    expect(decideOf(give({ kind: 'decide-failed', reason: 'broke' }, { kind: 'tick' }))).toEqual(aborted);
    expect(kinds(give({ kind: 'decided', record: committed(20n) }))).toEqual(['reply', 'resolve']);
  });

  it("reports an unknown outcome at the client's deadline, and still continues", () => {
    const { give } = deciding();
    expect(give({ kind: 'timeout' })).toMatchObject([{ kind: 'reply', reply: { kind: 'unknown' } }]);
    expect(kinds(give({ kind: 'decided', record: committed(20n) }))).toEqual(['resolve']);
  });

  it('reports an unknown outcome after all retries, and leaves the rest to recovery', () => {
    const { give, coordinator } = deciding(1);
    const fail = { kind: 'decide-failed', reason: 'no quorum' } as const;
    give(fail, { kind: 'tick' });
    expect(give(fail)).toEqual([
      { kind: 'reply', reply: { kind: 'unknown', reason: 'no quorum' } },
      { kind: 'finished' },
    ]);
    expect(coordinator.phase).toBe('finished');
  });

  it('reports no conflict if its abort wins', () => {
    const { give } = deciding();
    expect(give({ kind: 'decided', record: aborted })[0]).toMatchObject({
      reply: { kind: 'outcome', outcome: aborted, conflict: false },
    });
  });
});

describe('in phase 2, a coordinator', () => {
  const resolving = (retriesMax = 3) => {
    const s = scenario([1, 2], retriesMax);
    s.give({ kind: 'start' }, s.vote(2, yes(20n)), s.vote(1, { kind: 'unreachable', reason: 'broke' }), {
      kind: 'decided',
      record: committed(20n),
    });
    return s;
  };

  it('resends failed messages, and ends when every participant has answered', () => {
    const { give } = resolving();
    give({ kind: 'resolve-failed', shard: 2 });
    expect(give({ kind: 'tick' })).toEqual([{ kind: 'resolve', shard: 2, outcome: committed(20n) }]);
    expect(give({ kind: 'tick' })).toEqual([]);
    expect(give({ kind: 'resolved', shard: 2 })).toEqual([{ kind: 'finished' }]);
  });

  it('leaves the rest to recovery after all retries', () => {
    const { give } = resolving(1);
    give({ kind: 'resolve-failed', shard: 2 }, { kind: 'tick' }, { kind: 'resolve-failed', shard: 2 });
    expect(give({ kind: 'tick' })).toEqual([{ kind: 'finished' }]);
  });
});
