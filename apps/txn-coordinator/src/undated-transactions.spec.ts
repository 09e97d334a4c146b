import { openGuard } from '@synod/access';
import { shardOf } from '@synod/consistent-hashing';
import { coordinatorProtocol, type CoordinatorRequest, type CoordinatorResponse } from '@synod/messages';
import { DEFAULT_SETTINGS, settingsCodec, settingsKey } from '@synod/metadata';
import { ORACLE_NODES } from '@synod/routing/testing';
import { noProbes, RequestStream, STORE_VERSION, SynodError } from '@synod/runtime';
import { MemoryCluster } from '@synod/store-client/testing';
import { beganBefore, type Timestamp, type TxnAttempt } from '@synod/two-phase-commit';
import { CoordinatorNode } from './node';

const SHARDS = 8;
const KEYS = ['a', 'b', 'c'].map((key) => Buffer.from(key));
const ANCHOR = shardOf(Buffer.from('a'), SHARDS);
const SECOND = 1_000 * 2 ** 18;
const COMMITTED = { outcome: { state: 'committed' } };
const ABORTED = { outcome: { state: 'aborted' } };
const UNKNOWN = { kind: 'outcome-unknown' };

/** Two coordinators, shards that forget old transactions, and a caller that chooses its ids as the SDK of 0.1.0 does. */
class Bench {
  readonly cluster = new MemoryCluster(SHARDS);
  private horizon: Timestamp = 0n;
  private readonly streams = ['first:2700', 'second:2700'].map((address) => this.startCoordinator(address));

  constructor(storeVersion: number) {
    this.cluster.nextTs(3_600 * SECOND);
    const cutoverTs = this.cluster.nextTs();
    for (const shard of this.cluster.shards) {
      const handle = shard.handle.bind(shard);
      shard.handle = (request) => {
        if ('writes' in request && beganBefore(request.attempt.txn, this.horizon, cutoverTs))
          return { kind: 'conflict', reason: 'too old', final: false };
        if ('txn' in request && beganBefore(request.txn, this.horizon, cutoverTs))
          throw new SynodError('expired', 'forgotten');
        return handle(request);
      };
    }
    this.setVersion(storeVersion);
  }

  setVersion(storeVersion: number): void {
    this.cluster.coordination.put(settingsKey(), settingsCodec.encode({ ...DEFAULT_SETTINGS, storeVersion }));
  }

  /** Lets time pass, with a retention time of ten minutes. */
  async pass(seconds: number): Promise<void> {
    this.cluster.nextTs(seconds * SECOND);
    this.horizon = this.cluster.nextTs() - BigInt(600 * SECOND);
    await this.cluster.time.advance(1_000_000);
  }

  begin(digit = '7'): TxnAttempt {
    return { txn: { id: digit.repeat(32), anchor: ANCHOR }, attempt: 1, priority: this.cluster.nextTs() };
  }

  /** Commits at the first coordinator. */
  commit(attempt: TxnAttempt): Promise<CoordinatorResponse> {
    const writes = KEYS.map((key) => ({ key, value: Buffer.from(attempt.txn.id) }));
    return this.ask(0, { kind: 'commit', attempt, reads: [], ranges: [], writes });
  }

  /** Asks the second coordinator, which has seen no commit. */
  outcome({ txn, attempt }: TxnAttempt): Promise<CoordinatorResponse> {
    return this.ask(1, { kind: 'outcome', txn, attempt });
  }

  private ask(index: 0 | 1, request: CoordinatorRequest): Promise<CoordinatorResponse> {
    return this.cluster.time.until(this.streams[index]!.request(request, { timeoutUs: 10_000_000 }));
  }

  private startCoordinator(address: string): RequestStream<CoordinatorRequest, CoordinatorResponse> {
    const { cluster } = this;
    new CoordinatorNode({
      identity: { nodeId: address.split(':')[0] ?? '', incarnation: address, address },
      ports: { ...cluster.ports(address), probes: noProbes, coordination: cluster.coordination },
      guard: openGuard,
      oracle: ORACLE_NODES,
      fault: (error) => {
        throw error;
      },
    }).start();
    return new RequestStream<CoordinatorRequest, CoordinatorResponse>(
      cluster.ports('client:0'),
      coordinatorProtocol(),
      address,
    );
  }
}

async function benchAfter(seconds: number, storeVersion = STORE_VERSION): Promise<Bench> {
  const bench = new Bench(storeVersion);
  await bench.pass(seconds);
  return bench;
}

describe('a transaction with an undated id', () => {
  it('commits long after the cutover, and a repeat gets the same answer', async () => {
    const bench = await benchAfter(7_200);
    const attempt = bench.begin();
    const first = await bench.commit(attempt);
    expect(first).toMatchObject(COMMITTED);
    await bench.pass(30);
    expect(await bench.commit(attempt)).toEqual(first);
  });

  it('commits although it began just above the floor', async () => {
    const bench = await benchAfter(7_200);
    const attempt = bench.begin();
    await bench.pass(599);
    expect(await bench.commit(attempt)).toMatchObject(COMMITTED);
  });

  it('has an outcome that another coordinator finds, for the whole retention time', async () => {
    const bench = await benchAfter(7_200);
    const attempt = bench.begin();
    const told = await bench.commit(attempt);
    for (const seconds of [0, 9, 590]) {
      await bench.pass(seconds);
      expect(await bench.outcome(attempt)).toMatchObject({ outcome: (told as typeof COMMITTED).outcome });
    }
  });

  it('is never called aborted after its record is forgotten, and does not commit again', async () => {
    const bench = await benchAfter(0);
    const attempt = bench.begin();
    await bench.commit(attempt);
    await bench.pass(700);
    await expect(bench.outcome(attempt)).rejects.toMatchObject(UNKNOWN);
    await expect(bench.commit(attempt)).rejects.toMatchObject(UNKNOWN);
  });

  it('is not called aborted while its commit may still arrive', async () => {
    const bench = await benchAfter(0);
    const attempt = bench.begin();
    await expect(bench.outcome(attempt)).rejects.toMatchObject(UNKNOWN);
    expect(await bench.commit(attempt)).toMatchObject(COMMITTED);
  });

  it('keeps an outcome from before the upgrade was finalized', async () => {
    const bench = await benchAfter(0, 3);
    const [committed, aborted] = [bench.begin('1'), bench.begin('2')];
    const told = await bench.commit(committed);
    expect(bench.cluster.shards[ANCHOR]?.state.decision(committed.txn)).toMatchObject({ state: 'committed' });
    expect(await bench.outcome(aborted)).toMatchObject(ABORTED);
    bench.setVersion(STORE_VERSION);
    await bench.pass(1);
    expect(await bench.outcome(committed)).toMatchObject(COMMITTED);
    expect(await bench.commit(committed)).toMatchObject({ outcome: (told as typeof COMMITTED).outcome });
    expect(await bench.commit(aborted)).toMatchObject(ABORTED);
  });
});
