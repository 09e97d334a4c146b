import { DEFAULT_SETTINGS } from '@synod/metadata';
import { ManualTime } from '@synod/metadata/testing';
import { silentLog, SynodError } from '@synod/runtime';
import { SnapshotHolds } from './snapshot-holds';

const SECOND_US = 1_000_000;
const FLOOR = 5n;

function bench() {
  const time = new ManualTime();
  const asked: bigint[] = [];
  const holds = new SnapshotHolds(
    { clock: time, timers: time, log: silentLog },
    { settings: DEFAULT_SETTINGS },
    {
      send: async (request) => {
        if (request.kind !== 'hold') throw new Error(`unexpected ${request.kind}`);
        asked.push(request.readTs);
        if (request.readTs < FLOOR) throw new SynodError('expired', 'too old');
        return { kind: 'held', leaseMs: 60_000 } as never;
      },
    },
  );
  return { time, asked, holds };
}

it('short readers cause no request', async () => {
  const { time, asked, holds } = bench();
  for (let ts = 10n; ts < 20n; ts++) await holds.during(ts, () => time.advance(0.9 * SECOND_US));
  expect(asked).toEqual([]);
});

it('one lease follows the oldest open snapshot, and ends with the last', async () => {
  const { time, asked, holds } = bench();
  const [younger, older] = [holds.hold(20n), holds.hold(10n)];
  await time.advance(20 * SECOND_US);
  older.release();
  await time.advance(20 * SECOND_US);
  younger.release();
  await time.advance(60 * SECOND_US);
  expect(asked).toEqual([10n, 10n, 20n]);
});

it('an expired snapshot does not keep a younger snapshot from being held', async () => {
  const { time, asked, holds } = bench();
  const open = [holds.hold(1n), holds.hold(10n)];
  await time.advance(5 * SECOND_US);
  expect(asked).toEqual([1n, 10n]);
  expect(open.map(({ lost }) => lost)).toEqual([true, false]);
});
