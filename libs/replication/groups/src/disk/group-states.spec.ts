import { NO_BALLOT } from '@synod/paxos';
import type { StoreReader, StoreTransaction } from '@synod/runtime';
import { readGroupState, writeGroupState, type GroupState } from './group-states';

/** Returns a store reader that finds the given value for every key. */
function reader(value: Buffer | undefined): StoreReader {
  return { get: () => value, range: () => [] };
}

describe('group state', () => {
  it('a written state is read back unchanged', () => {
    const state: GroupState = {
      appliedThrough: 2 ** 40,
      snapshotThrough: 7,
      slot: 1,
      term: { round: 2 ** 31, replica: 9 },
    };
    let written: Buffer | undefined;
    const transaction = { put: (_key: Buffer, value: Buffer) => (written = value) } as unknown as StoreTransaction;
    writeGroupState(transaction, 'g', state);
    expect(readGroupState(reader(written), 'g')).toEqual(state);
  });

  it('a group without applied entries has an empty state', () => {
    expect(readGroupState(reader(undefined), 'g')).toEqual({
      appliedThrough: 0,
      snapshotThrough: 0,
      slot: 0,
      term: NO_BALLOT,
    });
  });

  it('states written by older releases are readable', () => {
    const applied = Buffer.from('000000000007', 'hex');
    expect(readGroupState(reader(applied), 'g')).toMatchObject({ appliedThrough: 7, snapshotThrough: 0, slot: 0 });
    const slot = Buffer.from('00000000000700000000000501', 'hex');
    expect(readGroupState(reader(slot), 'g')).toEqual({
      appliedThrough: 7,
      snapshotThrough: 5,
      slot: 1,
      term: NO_BALLOT,
    });
  });
});
