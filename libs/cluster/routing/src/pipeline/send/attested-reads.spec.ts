import type { AnswerTo, StorageRequest, Attestation } from '@synod/messages';
import { ManualTime } from '@synod/metadata/testing';
import { callWithin, SynodError, UNLIMITED } from '@synod/runtime';
import { type ReadRequest, AttestedReads } from './attested-reads';
import { Zones } from '../../routing/zones';

const NODES = ['a', 'b', 'c'];
const LEAD = { round: 5, replica: 2, attesters: [1, 3] };

/** Shard n is led by node n % 3. */
const routingOf = (voters: string[]) => ({
  zones: new Zones({ candidates: () => [], onChange: () => () => undefined }, undefined),
  avoids: () => false,
  firstNodeOf: (shard: number) => NODES[shard % 3]!,
  shard: (shard: number) => ({ name: '', led: true, leader: NODES[shard % 3], candidates: () => voters }),
});

/** The version in an answer is 1 if the leader was unconfirmed, and 2 otherwise. */
async function send({ attested }: ReadRequest) {
  const values = [{ value: undefined, version: attested ? 1n : 2n }];
  return { kind: 'read', values, lead: attested && LEAD } as const;
}

/**
 * Reads shards together.
 * @param attest returns the attestation of any node for a shard
 */
async function read(shards: number[], attest: (shard: number) => Attestation[], voters = NODES) {
  const asked: [string, StorageRequest][] = [];
  const time = new ManualTime();
  const reads = new AttestedReads({ clock: time, timers: time }, routingOf(voters), async (address, request) => {
    asked.push([address, request]);
    return { kind: 'attestations', attestations: request.shards.flatMap(attest) };
  });
  const answers = await Promise.all(
    shards.map((shard) => reads.read({ kind: 'read', shard, keys: [], readTs: 9n }, send)),
  );
  return { asked, versions: answers.map((answer) => answer.kind === 'read' && answer.values[0]?.version) };
}

const promised =
  (round: number, replica: number, attester = 1) =>
  (shard: number) => [{ shard, attester, round, replica }];

describe('AttestedReads', () => {
  it('asks each attester once, and never the leader of the shard', async () => {
    const { asked, versions } = await read([0, 1, 3, 3], promised(5, 2));
    expect(versions).toEqual([1n, 1n, 1n, 1n]);
    expect(asked).toEqual([
      ['a', { kind: 'attest', shard: 0, shards: [1] }],
      ['b', { kind: 'attest', shard: 0, shards: [0, 3] }],
    ]);
  });

  it('accepts an attester that has promised a lower ballot', async () => {
    expect((await read([0, 1], promised(4, 3))).versions).toEqual([1n, 1n]);
  });

  it.each([
    ['has promised a higher round', promised(6, 1)],
    ['has promised the same round to a higher replica', promised(5, 3)],
    ['forms no quorum with the leader', promised(5, 2, 4)],
    ['is the leader itself', promised(5, 2, 2)],
    ['has no replica', () => []],
    ['attests for another shard', () => promised(5, 2)(7)],
    [
      'does not answer',
      () => {
        throw new SynodError('outcome-unknown', 'no answer');
      },
    ],
  ])('reads again through a majority if the attester %s', async (_, attest) => {
    expect((await read([0, 1], attest)).versions).toEqual([2n, 2n]);
  });

  it('ends the wait for a silent attester when the call ends', async () => {
    const time = new ManualTime();
    const reads = new AttestedReads(
      { clock: time, timers: time },
      routingOf(NODES),
      () => new Promise(() => undefined),
    );
    const aborter = new AbortController();
    time.after(10_000, () => aborter.abort(new Error('lost interest')));
    const ends = [callWithin(time, 20_000), { ...UNLIMITED, signal: aborter.signal }].map((call) =>
      reads.read({ kind: 'read', shard: 0, keys: [], readTs: 9n }, send, call).catch(({ message }: Error) => message),
    );
    expect(await time.until(Promise.all(ends), 30_000)).toEqual([
      'the time limit of 20 ms ended while waiting for a second replica to confirm the leader',
      'lost interest',
    ]);
  });

  it.each([
    ['a watch waits for an attester that needs 300 ms', ['changes'], [true]],
    ['a get is sent again instead', ['get'], [true, undefined]],
    ['a watch does not make a get wait', ['get', 'changes'], [true, true, undefined, undefined]],
  ])('%s', async (_, kinds, expected) => {
    const time = new ManualTime();
    const attest = (_address: string, _request: unknown, timeoutUs: number) =>
      new Promise<AnswerTo<'attest'>>((resolve, reject) => {
        time.after(300_000, () => resolve({ kind: 'attestations', attestations: promised(5, 2)(0) }));
        time.after(timeoutUs, () => reject(new SynodError('outcome-unknown', 'no answer')));
      });
    const reads = new AttestedReads({ clock: time, timers: time }, routingOf(NODES), attest);
    const sender = jest.fn(send);
    const answers = kinds.map((kind) => reads.read({ kind, shard: 0, otherShards: [] } as never, sender));
    await time.until(Promise.all(answers), 2_000_000);
    expect(sender.mock.calls.map(([request]) => request.attested)).toEqual(expected);
  });

  it('wakes one further node for reads of one node', async () => {
    expect(await read([0, 3], promised(5, 2))).toEqual({
      asked: [['b', { kind: 'attest', shard: 0, shards: [0, 3] }]],
      versions: [1n, 1n],
    });
  });

  it('asks no attester of a shard with five voters', async () => {
    expect(await read([0, 1], promised(5, 2), [...NODES, 'd', 'e'])).toEqual({ asked: [], versions: [2n, 2n] });
  });
});
