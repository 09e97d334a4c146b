import { joinPartitions, packSizes, sizeAt } from './partition-sizes';

const MIB = 2 ** 20;
const even = (totalBytes: number): number[] => new Array<number>(64).fill(totalBytes / 64);

it('a packed size is off by at most a quarter, and zero is exact', () => {
  for (let bytes = 0; bytes < 16 * 2 ** 30; bytes = Math.floor(bytes * 1.1) + 1) {
    expect(Math.abs(sizeAt(packSizes([bytes]), 0) - bytes)).toBeLessThanOrEqual(bytes / 4);
  }
});

describe('joining partitions', () => {
  it('gives one reduce task for little data, one for each slot for more, and tasks of 64 MiB for much', () => {
    expect([0, 1, 15, 1_024].map((mib) => joinPartitions(even(mib * MIB), 4).length)).toEqual([1, 1, 4, 16]);
  });

  it('gives a hot partition its own task', () => {
    expect(joinPartitions([MIB, MIB, 500 * MIB, MIB, MIB], 4)).toEqual([0, 2, 3]);
  });
});
