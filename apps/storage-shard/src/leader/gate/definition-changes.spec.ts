import { collectionPrefix, type StorageRequest } from '@synod/messages';
import type { Timestamp } from '@synod/two-phase-commit';
import { aborted, committed, handleOf, prepareOf, resolveOf } from '../../testing/requests';
import { ShardBench } from '../../testing/shard-bench';

const DEFINITION = collectionPrefix('things').toString();
const [PREPARED, CONFLICT] = [{ kind: 'prepared' }, { kind: 'conflict' }];

let bench: ShardBench;
beforeEach(() => (bench = new ShardBench(2)));

const writerOf = (txn: string, priority: Timestamp, version = 0n) =>
  prepareOf(0, { txn, anchor: 1, priority, reads: { [DEFINITION]: version }, writes: { [`0/${txn}`]: '' } });
const changeOf = (txn: string, priority: Timestamp) =>
  prepareOf(0, { txn, anchor: 1, priority, reads: { [DEFINITION]: 0n }, writes: { [DEFINITION]: '' } });
const abortOf = (txn: string) => resolveOf(0, handleOf(txn, 1), aborted());
const pass = (us: number) => bench.time.until(new Promise<void>((resolve) => bench.time.after(us, resolve)));

function claimOf(priority: Timestamp, key: string): StorageRequest {
  const claims = [{ key: Buffer.from(key), shared: key === DEFINITION }];
  return { kind: 'claim', shard: 0, priority, attempt: 1, claims, leaseMs: 1_000, wait: true };
}

describe('a change of a definition', () => {
  it('waits for an older writer, and no writer waits for it with locks', async () => {
    await bench.ask(writerOf('holder', 3n));
    const change = bench.send(changeOf('change', 9n));
    expect(await bench.ask(writerOf('before', 1n))).toMatchObject(CONFLICT);
    await bench.ask(abortOf('holder'));
    expect(await bench.time.until(change)).toMatchObject(PREPARED);
    bench.reached.clear();
    expect(await bench.ask(writerOf('after', 2n))).toMatchObject(CONFLICT);
    expect(await bench.ask(changeOf('younger', 10n))).toMatchObject(CONFLICT);
    expect(bench.reached).not.toContain('older-waited');
  });

  it('does not stop writers while an abandoned transaction blocks it', async () => {
    await bench.ask(writerOf('abandoned', 3n));
    await pass(1_100_000);
    const change = bench.send(changeOf('change', 1n));
    expect(await bench.ask(writerOf('other', 5n))).toMatchObject(PREPARED);
    expect(await bench.time.until(change)).toMatchObject(CONFLICT);
  });

  it('yields to the shared claim of an older writer, which other writers pass', async () => {
    await bench.ask(claimOf(3n, DEFINITION));
    expect(await bench.ask(changeOf('change', 9n))).toMatchObject(CONFLICT);
    expect(await bench.ask(writerOf('other', 5n))).toMatchObject(PREPARED);
  });

  it('delays the turn at a record until its outcome', async () => {
    await bench.ask(writerOf('holder', 3n));
    const change = bench.send(changeOf('change', 9n));
    await pass(10_000);
    const granted = jest.fn();
    const claim = bench.send(claimOf(4n, `${DEFINITION}record`)).then(granted);
    await bench.ask(abortOf('holder'));
    await bench.time.until(change);
    await pass(10_000);
    expect(granted).not.toHaveBeenCalled();
    await bench.ask(abortOf('change'));
    await bench.time.until(claim);
    expect(granted).toHaveBeenCalledWith({ kind: 'claimed', granted: true });
  });

  it('does not abort a writer that has already read it at another shard', async () => {
    await bench.ask(changeOf('change', 1n));
    const commitTs = bench.now();
    const writer = bench.send(writerOf('writer', bench.now(), commitTs));
    await pass(10_000);
    await bench.ask(resolveOf(0, handleOf('change', 1), committed(commitTs)));
    expect(await bench.time.until(writer)).toMatchObject(PREPARED);
  });
});
