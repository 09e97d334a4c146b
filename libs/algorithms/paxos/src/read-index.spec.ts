import { Members } from './members';
import { Outbox } from './outbox';
import { ReadIndex } from './read-index';
import { Requests } from './requests';
import { Group } from './testing/group';
import { ballot } from './testing/values';

describe('read index', () => {
  const outbox = new Outbox();
  let requests: Requests;
  let reads: ReadIndex;

  beforeEach(() => {
    outbox.take();
    requests = new Requests({ queueMax: 3 }, outbox);
    reads = new ReadIndex(
      ballot('2.1'),
      { current: new Members(1, [1, 2, 3, 4, 5]) },
      { retransmitTicks: 2 },
      requests,
      outbox,
      'eager',
    );
  });

  it('serves reads at the watermark that was current when their round was sent', () => {
    requests.read(7);
    requests.read(8);
    reads.serveReads(4);
    reads.serveReads(5);
    expect(outbox.take().sendNow.map(({ to }) => to)).toEqual([2, 3, 4, 5]);
    expect(reads.confirmed(2, 1)).toBe(false);
    expect(reads.confirmed(2, 1)).toBe(false);
    expect(outbox.take().settled).toEqual([]);
    expect(reads.confirmed(5, 1)).toBe(true);
    expect(outbox.take().settled).toEqual([7, 8].map((token) => ({ token, outcome: 'read-ready', instance: 4 })));
  });

  // A read must not use a round that was sent before the read arrived. Another leader may have been elected in between.
  it('makes a later read wait for the next round, and ignores answers to other rounds', () => {
    requests.read(7);
    reads.serveReads(4);
    requests.read(8);
    reads.serveReads(4);
    reads.confirmed(2, 1);
    reads.confirmed(3, 1);
    reads.serveReads(6);
    expect(outbox.take()).toMatchObject({
      settled: [{ token: 7, outcome: 'read-ready', instance: 4 }],
      reached: ['paxos.read-waited-for-next-round'],
    });
    reads.confirmed(4, 1);
    reads.confirmed(5, 1);
    expect(outbox.take().settled).toEqual([]);
    reads.confirmed(2, 2);
    reads.confirmed(3, 2);
    expect(outbox.take().settled).toEqual([{ token: 8, outcome: 'read-ready', instance: 6 }]);
  });

  it('asks members again that have not answered', () => {
    requests.read(7);
    reads.serveReads(4);
    reads.confirmed(3, 1);
    outbox.take();
    reads.tick();
    expect(outbox.take().sendNow).toEqual([]);
    reads.tick();
    expect(outbox.take().sendNow.map(({ to }) => to)).toEqual([2, 4, 5]);
  });

  it('rejects waiting reads when leadership is lost', () => {
    requests.read(7);
    reads.serveReads(4);
    requests.read(8);
    reads.rejectAll();
    requests.rejectAll();
    expect(outbox.take().settled).toEqual([7, 8].map((token) => ({ token, outcome: 'not-leader' })));
    reads.confirmed(2, 1);
    reads.confirmed(3, 1);
    expect(outbox.take().settled).toEqual([]);
  });

  it('needs no answers in a group of one', () => {
    const alone = new ReadIndex(
      ballot('2.1'),
      { current: new Members(1, [1]) },
      { retransmitTicks: 2 },
      requests,
      outbox,
      'eager',
    );
    requests.read(7);
    alone.serveReads(4);
    expect(outbox.take().settled).toEqual([{ token: 7, outcome: 'read-ready', instance: 4 }]);
  });
});

describe('a quorum read', () => {
  const asked = (group: Group, token: number): number[] =>
    group.step(1, { kind: 'quorum-read', token }).sendNow.map(({ to }) => to);

  it('asks only the majority that answered the previous round first', () => {
    const group = new Group(5).elect(1);
    expect(asked(group, 1)).toEqual([2, 3, 4, 5]);
    expect(asked(group.runAmong(1, 3, 5), 2)).toEqual([3, 5]);
    expect(group.run().outcome(2)?.outcome).toBe('read-ready');
  });

  it('asks the other members at the next tick if a member is silent, and then chooses a new majority', () => {
    const group = new Group(3).elect(1);
    asked(group, 1);
    expect(asked(group.run(), 2)).toEqual([2]);
    expect(group.runAmong(1, 3).outcome(2)).toBeUndefined();
    group.tick(1);
    expect(group.runAmong(1, 3).outcome(2)?.outcome).toBe('read-ready');
    expect(asked(group, 3)).toEqual([2, 3]);
    expect(asked(group.runAmong(1, 3), 4)).toEqual([3]);
  });
});
