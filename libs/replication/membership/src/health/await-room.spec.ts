import { silentLog } from '@synod/runtime';
import { awaitStartingRoom } from './await-room';

const MIB = 1 << 20;

it.each([
  { reserveBytes: 256 * MIB, readings: [0, MIB, 4 * MIB] },
  { reserveBytes: 256 * MIB, readings: [10 * MIB] },
  { reserveBytes: 0, readings: [0] },
])('a start with a reserve of $reserveBytes bytes waits through the readings $readings', async (disk) => {
  const left = [...disk.readings];
  const waits = jest.fn();
  const after = (_: number, then: () => void): (() => void) => {
    queueMicrotask(then);
    return () => undefined;
  };
  const freeBytes = (): Promise<number> => Promise.resolve(left.shift() ?? Infinity);
  await awaitStartingRoom({ ...disk, freeBytes }, { timers: { after }, log: silentLog }, waits);
  expect(left).toEqual([]);
  expect(waits).toHaveBeenCalledTimes(disk.readings.length > 1 ? 1 : 0);
});
