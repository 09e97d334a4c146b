import { ManualTime } from '@synod/metadata/testing';
import { SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { WriteFlow } from './write-flow';
import { GroupCommit } from './group-commit';

/** Group commits with an oracle that answers when the test says so. `events` lists what happens, in order. */
class Bench {
  readonly time = new ManualTime();
  roundTripUs = 0;
  readonly events: string[] = [];
  /** Function that ends a shard's proposed batch, by the shard's name. */
  readonly ends = new Map<string, () => void>();
  readonly asked: { resolve(first: Timestamp): void; reject(error: Error): void }[] = [];
  private readonly groupCommit = new GroupCommit(
    {
      next: (count) => {
        this.events.push(`ask ${count}`);
        return new Promise((resolve, reject) => this.asked.push({ resolve, reject }));
      },
    },
    new WriteFlow({ congestion: () => undefined }),
    { clock: this.time, timers: this.time },
    () => this.roundTripUs,
  );

  join(name: string, { timestampCount = 1, bytes = 100, leads = true } = {}): void {
    this.groupCommit.join({
      takeBatch: () => ({
        writes: [],
        bytes,
        timestampCount,
        latch: () => leads && this.events.push(`latch ${name}`) > 0,
        propose: (firstTs, ended) => {
          this.events.push(`propose ${name} at ${firstTs}`);
          this.ends.set(name, ended);
        },
        fail: () => this.events.push(`fail ${name}`),
      }),
    });
  }

  /** Advances the time, and returns the new events. */
  async pass(us = 1): Promise<string[]> {
    await this.time.advance(us);
    return this.events.splice(0);
  }

  /** Runs a group commit of the given shards until they have proposed. */
  async propose(...names: string[]): Promise<void> {
    for (const name of names) this.join(name);
    await this.pass();
    this.asked.shift()?.resolve(1n);
    await this.pass();
  }
}

describe('the group commits of a node', () => {
  it('latch the keys of all shards, then ask the oracle once, and give each shard timestamps of its own', async () => {
    const bench = new Bench();
    bench.join('a', { timestampCount: 3 });
    bench.join('lost', { leads: false });
    bench.join('b', { timestampCount: 2 });
    expect(await bench.pass()).toEqual(['latch a', 'latch b', 'ask 5']);
    bench.asked.shift()?.resolve(10n);
    expect(await bench.pass()).toEqual(['propose a at 10', 'propose b at 13']);
  });

  it('collect new writes, unlatched, until the last batch of the previous group commit has ended', async () => {
    const bench = new Bench();
    await bench.propose('a', 'b');
    bench.join('c');
    bench.ends.get('a')?.();
    bench.join('a');
    expect(await bench.pass()).toEqual([]);
    bench.ends.get('b')?.();
    expect(await bench.pass()).toEqual(['latch c', 'latch a', 'ask 2']);
  });

  it('wait for a stuck shard only once, and only for 20 ms', async () => {
    const bench = new Bench();
    await bench.propose('stuck');
    bench.join('a');
    expect(await bench.pass(19_000)).toEqual([]);
    expect(await bench.pass(1_001)).toEqual(['latch a', 'ask 1']);
    bench.asked.shift()?.resolve(5n);
    await bench.pass();
    bench.ends.get('a')?.();
    bench.join('b');
    expect(await bench.pass()).toEqual(['latch b', 'ask 1']);
  });

  it('do not take the end of an abandoned group commit for the end of the present one', async () => {
    const bench = new Bench();
    await bench.propose('slow');
    bench.join('a');
    await bench.pass(20_001);
    bench.join('b');
    bench.ends.get('slow')?.();
    expect(await bench.pass()).toEqual([]);
  });

  it('overlap if they are large, up to the window of the node', async () => {
    const bench = new Bench();
    for (const name of ['a', 'b', 'c']) bench.join(name, { bytes: 1 << 20 });
    expect(await bench.pass()).toEqual(['latch a', 'ask 1', 'latch b', 'ask 1']);
  });

  it('fail all their batches if the oracle fails, and go on', async () => {
    const bench = new Bench();
    bench.join('a');
    bench.join('b');
    await bench.pass();
    bench.join('c');
    bench.asked.shift()?.reject(new SynodError('unavailable', 'no oracle'));
    expect(await bench.pass()).toEqual(['fail a', 'fail b', 'latch c', 'ask 1']);
  });
});

it('far from its peers, a group commit starts beside the previous one, and takes new timestamps if it is overtaken', async () => {
  const bench = new Bench();
  bench.roundTripUs = 35_000;
  bench.join('a');
  expect(await bench.pass()).toEqual(['latch a', 'ask 1']);
  bench.join('b');
  expect(await bench.pass()).toEqual(['latch b', 'ask 1']);
  bench.asked[1]!.resolve(11n);
  bench.asked[0]!.resolve(10n);
  expect(await bench.pass()).toEqual(['propose b at 11', 'ask 1']);
  bench.asked[2]!.resolve(12n);
  expect(await bench.pass()).toEqual(['propose a at 12']);
});
