import type { Message } from '@synod/paxos';
import { LateAccepts } from './late-accepts';

const ballot = { round: 1, replica: 1 };

/** Returns a leader with the peers `b` and `c`, of which `b` has voted first. `sent` lists what has left since. */
function aLeader() {
  let nowUs = 0;
  const timers = new Map<() => void, number>();
  const sent: string[] = [];
  const after = (us: number, run: () => void) => {
    timers.set(run, nowUs + us);
    return () => void timers.delete(run);
  };
  const late = new LateAccepts(
    { clock: { monotonicUs: () => nowUs, wallMs: () => 0 }, timers: { after } },
    (to, { message }) => sent.push(`${to} ${message.kind === 'accept' ? message.instance : message.kind}`),
  );
  const send = (to: string, message: Message, group = 'g', voters = ['b', 'c']): void =>
    late.send(to, { kind: 'group', group, from: 1, to: 2, message }, { formsQuorumWith: (id) => voters.includes(id) });
  const propose = (instance: number, { bytes = 1, voters = ['b', 'c'] } = {}): void => {
    const accept = { kind: 'accept', ballot, instance, value: [Buffer.alloc(bytes)], chosenThrough: 0 } as const;
    for (const to of ['b', 'c']) send(to, accept, 'g', voters);
  };
  const wait = (us: number): void => {
    nowUs += us;
    for (const [run, atUs] of timers) if (atUs <= nowUs && timers.delete(run)) run();
  };
  propose(1);
  expect(sent.splice(0)).toEqual(['b 1', 'c 1']);
  late.voted('b', 'g', 1);
  late.voted('c', 'g', 1);
  return { late, sent, send, propose, wait };
}

describe('LateAccepts', () => {
  it('sends accepts to the first voter at once, and to the other peer together', () => {
    const { sent, propose, wait } = aLeader();
    propose(2);
    propose(3);
    expect(sent).toEqual(['b 2', 'b 3']);
    wait(20_000);
    expect(sent).toEqual(['b 2', 'b 3', 'c 2', 'c 3']);
  });

  it('lets no message of a group overtake its accepts', () => {
    const { sent, send, propose } = aLeader();
    propose(2);
    send('c', { kind: 'confirm', ballot, round: 1 }, 'other');
    send('c', { kind: 'chosen', ballot, chosenThrough: 2 });
    expect(sent).toEqual(['b 2', 'c confirm', 'c 2', 'c chosen']);
  });

  it('holds nothing back if the partner completes no quorum, or if the value is large', () => {
    const { sent, propose } = aLeader();
    propose(3, { voters: ['c'] });
    propose(4, { bytes: 128 << 10 });
    expect(sent).toEqual(['b 3', 'c 3', 'b 4', 'c 4']);
  });

  it('a learner gets its accepts together, and never becomes a partner', () => {
    const { late, sent, propose, wait } = aLeader();
    wait(1_000_000);
    propose(2, { voters: ['b'] });
    late.voted('c', 'g', 2);
    late.voted('b', 'g', 2);
    propose(3, { voters: ['b'] });
    expect(sent.splice(0)).toEqual(['b 2', 'c 2', 'b 3']);
    wait(20_000);
    expect(sent).toEqual(['c 3']);
  });

  it('a group without a replica on the partner chooses a second partner', () => {
    const { late, sent, send, propose } = aLeader();
    for (const instance of [7, 8]) {
      const accept = { kind: 'accept', ballot, instance, value: [], chosenThrough: 0 } as const;
      for (const to of ['c', 'd']) send(to, accept, 'other', ['c', 'd']);
      late.voted('c', 'other', instance);
    }
    propose(2);
    expect(sent).toEqual(['c 7', 'd 7', 'c 8', 'b 2']);
  });

  it('delays one write for a silent partner, and then chooses another', () => {
    const { late, sent, propose, wait } = aLeader();
    propose(2);
    wait(20_000);
    propose(3);
    late.voted('c', 'g', 3);
    propose(4);
    expect(sent).toEqual(['b 2', 'c 2', 'b 3', 'c 3', 'c 4']);
  });

  it('asks all peers again after a second', () => {
    const { sent, propose, wait } = aLeader();
    wait(1_000_000);
    propose(2);
    expect(sent).toEqual(['b 2', 'c 2']);
  });
});
