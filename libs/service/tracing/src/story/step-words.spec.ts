import { wordsOf } from './step-words';

/** Returns the sentence for a finished step of a server. The names of the facts lack the prefix `synod.`. */
function words(name: string, facts: Record<string, string>, failure?: string): string {
  const attributes = Object.fromEntries(Object.entries(facts).map(([key, value]) => [`synod.${key}`, value]));
  return wordsOf({ name, kind: 'server', attributes, failure, durationUs: 1 });
}

it('a no vote is an answer with its cause, although it travels as an error', () => {
  expect(words('Storage/prepare', { shard: '2', cause: 'locked' }, 'conflict')).toBe(
    'prepare: shard 2 votes no, because another transaction holds a lock',
  );
  expect(words('Storage/prepare', { shard: '2' }, 'overloaded')).toBe(
    'serves Storage/prepare for shard 2, and fails: overloaded',
  );
});

it.each<[Record<string, string>, string]>([
  [{ decision: 'commit', timestamp: '7' }, 'decision: commit, at timestamp 7'],
  [{ decision: 'abort', cause: 'no', shard: '1' }, 'decision: abort, because shard 1 voted no'],
  [{ decision: 'abort', cause: 'unreachable', shard: '1' }, 'decision: abort, because shard 1 did not vote'],
  [{ decision: 'abort' }, 'decision: abort, because the anchor had recorded an abort already'],
  [{}, 'the decision is unknown, because the anchor does not answer'],
])('the decision %j is neither more nor less certain than the coordinator', (facts, sentence) => {
  expect(words('2pc.decision', facts)).toBe(sentence);
});

it('a nack differs from a vote that does not arrive', () => {
  const vote = (failure?: string): string => words('paxos.accept', { acceptor: 's2', instance: '9' }, failure);
  expect([vote(), vote('nack'), vote('timeout')]).toEqual([
    'acceptor s2 votes for instance 9',
    'acceptor s2 rejects instance 9, as it has promised a higher ballot',
    'no vote for instance 9 arrives from acceptor s2',
  ]);
});

it('a proposal whose leader steps down may still be chosen', () => {
  expect(words('paxos.propose', { group: 'g', instance: '9', ballot: '2', commands: '1' }, 'unknown')).toMatch(
    /^proposes instance 9 .* the next leader may still choose the value$/,
  );
});

it('a batch of writes names how many it has refused, and every cause', () => {
  expect(words('Storage/mutate', { shard: '3', writes: '5', refused: '2', cause: 'expired,moved' })).toBe(
    'refuses 2 of 5 writes to shard 3, because a key has expired, or the shard has split',
  );
});
