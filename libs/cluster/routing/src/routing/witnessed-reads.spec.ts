import type { StorageRequest, Testimony } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { type ReadRequest, WitnessedReads } from './witnessed-reads';

const NODES = ['a', 'b', 'c'];
const LEAD = { round: 5, replica: 2, witnesses: [1, 3] };

/**
 * Reads shards together. Shard n is led by node n % 3. The version in an answer is 1 if the leader was unconfirmed, and 2 otherwise.
 * @param testify returns the testimony of any node for a shard
 */
async function read(shards: number[], testify: (shard: number) => Testimony[], voters = NODES) {
  const asked: [string, StorageRequest][] = [];
  const routing = {
    shard: (shard: number) => ({ name: '', led: true, leader: NODES[shard % 3], candidates: () => voters }),
  };
  const reads = new WitnessedReads(routing, async (address, request) => {
    asked.push([address, request]);
    return { kind: 'testimonies', testimonies: request.kind === 'witness' ? request.shards.flatMap(testify) : [] };
  });
  const send = async ({ witnessed }: ReadRequest) => {
    const values = [{ value: undefined, version: witnessed ? 1n : 2n }];
    return { kind: 'read', values, lead: witnessed && LEAD } as const;
  };
  const answers = await Promise.all(
    shards.map((shard) => reads.read({ kind: 'read', shard, keys: [], readTs: 9n }, send)),
  );
  return { asked, versions: answers.map((answer) => answer.kind === 'read' && answer.values[0]?.version) };
}

const promised =
  (round: number, replica: number, witness = 1) =>
  (shard: number) => [{ shard, witness, round, replica }];

describe('WitnessedReads', () => {
  it('asks each witness once, and never the leader of the shard', async () => {
    const { asked, versions } = await read([0, 1, 3, 3], promised(5, 2));
    expect(versions).toEqual([1n, 1n, 1n, 1n]);
    expect(asked).toEqual([
      ['a', { kind: 'witness', shard: 0, shards: [1] }],
      ['b', { kind: 'witness', shard: 0, shards: [0, 3] }],
    ]);
  });

  it('accepts a witness that has promised a lower ballot', async () => {
    expect((await read([0, 1], promised(4, 3))).versions).toEqual([1n, 1n]);
  });

  it.each([
    ['has promised a higher round', promised(6, 1)],
    ['has promised the same round to a higher replica', promised(5, 3)],
    ['forms no quorum with the leader', promised(5, 2, 4)],
    ['is the leader itself', promised(5, 2, 2)],
    ['has no replica', () => []],
    ['testifies for another shard', () => promised(5, 2)(7)],
    [
      'does not answer',
      () => {
        throw new SynodError('outcome-unknown', 'no answer');
      },
    ],
  ])('reads again through a majority if the witness %s', async (_, testify) => {
    expect((await read([0, 1], testify)).versions).toEqual([2n, 2n]);
  });

  it('wakes no further node for reads of one node', async () => {
    expect(await read([0, 3], promised(5, 2))).toEqual({ asked: [], versions: [2n, 2n] });
  });

  it('asks no witness of a shard with five voters', async () => {
    expect(await read([0, 1], promised(5, 2), [...NODES, 'd', 'e'])).toEqual({ asked: [], versions: [2n, 2n] });
  });
});
