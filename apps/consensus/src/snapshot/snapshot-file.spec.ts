import * as fc from 'fast-check';
import type { Entry } from '@synod/runtime';
import type { Command } from '../state/command';
import { put, remove, StateBench, txn } from '../testing/state-bench';
import { DatabaseReader } from './bbolt/reader';
import { databaseBody, databaseStart } from './bbolt/writer';
import { EtcdImport } from './etcd-import';
import { encodeVersion } from './etcd-records';
import { DIGEST_BYTES, snapshotFile } from './snapshot-file';
import { StateSnapshot } from './state-snapshot';

async function joined(pieces: AsyncIterable<Buffer>): Promise<Buffer> {
  const all: Buffer[] = [];
  for await (const piece of pieces) all.push(piece);
  return Buffer.concat(all);
}

/** Creates a snapshot file and returns its bytes without the trailing digest. */
async function saved({ machine, store }: StateBench): Promise<Buffer> {
  const pause = (): Promise<void> => Promise.resolve();
  const snapshot = new StateSnapshot(machine.keySpace.copy(), machine.authSpace.copy(), store.snapshot(), pause);
  const { size, pieces } = await snapshotFile(snapshot, { release: '1.0.0', cluster: 'c', member: 'm', instance: 1 });
  const file = await joined(pieces);
  expect(file.length).toBe(size);
  return file.subarray(0, -DIGEST_BYTES);
}

function restored(database: Buffer): StateBench {
  const bench = new StateBench();
  const read = (at: number, size: number): Buffer => database.subarray(at, at + size);
  const reader = new DatabaseReader({ name: 'FILE', size: database.length, read });
  for (const step of new EtcdImport(reader).steps()) bench.store.transaction(step);
  return bench;
}

/** Returns everything that clients can read, including the keys at each revision. */
function contents(bench: StateBench): unknown {
  const { store, machine } = bench;
  const { keySpace, authSpace } = machine;
  const { revision, compacted } = keySpace.meta(store);
  const states = Array.from({ length: Number(revision) }, (_, index) =>
    bench.list('', { revision: BigInt(index + 1) }),
  );
  const leases = [...keySpace.leases(store)].map((lease) => ({
    ...lease,
    keys: keySpace.attachedKeys(store, lease.id).map(String),
  }));
  const auth = [authSpace.meta(store), authSpace.users(store), authSpace.roles(store)];
  return { revision, compacted, states, leases, auth };
}

/** Returns the stored versions without their `previous` links, which a snapshot does not preserve. */
function versionsOf({ machine, store }: StateBench): unknown[] {
  const versions = [...machine.keySpace.versionsFrom(store, { revision: 0n, sub: 0 })];
  return versions.map((version) => ({ ...version, previous: undefined }));
}

const key = fc.constantFrom('a', 'b', 'c');
const lease = fc.constantFrom(71n, 72n);
const command: fc.Arbitrary<Command> = fc.oneof(
  {
    weight: 5,
    arbitrary: fc.tuple(key, fc.constantFrom(0n, 71n, 72n)).map(([name, id]) => put(name, 'x', { lease: id })),
  },
  { weight: 3, arbitrary: key.map((name) => remove(name)) },
  { weight: 2, arbitrary: key.map((name) => txn([], [put('both', '1'), remove(name)])) },
  { weight: 2, arbitrary: lease.map((id): Command => ({ kind: 'lease-grant', id, ttlSeconds: 600n })) },
  lease.map((id): Command => ({ kind: 'lease-revoke', id })),
  fc.nat(12).map((revision): Command => ({ kind: 'compact', revision: BigInt(revision) })),
  fc.nat(3).map((events): Command => ({ kind: 'compact-step', events: events + 1 })),
);
const commands = fc.array(command, { maxLength: 30 });

describe('a snapshot in the format of etcd', () => {
  it('restores any state, and the copy continues like the original', async () => {
    await fc.assert(
      fc.property(commands, commands, async (before, after) => {
        const original = new StateBench();
        for (const each of before) original.apply(each);
        const copy = restored(await saved(original));
        expect(contents(copy)).toEqual(contents(original));
        for (const each of after) {
          if (each.kind === 'compact-step') continue; // The copy may have fewer records to remove.
          expect(copy.apply(each)).toEqual(original.apply(each));
        }
        expect(contents(copy)).toEqual(contents(original));
        for (const bench of [copy, original]) bench.apply({ kind: 'compact-step', events: 1_000 });
        expect(versionsOf(copy)).toEqual(versionsOf(original));
      }),
      { numRuns: 150 },
    );
  });

  it('restores users, roles and permissions', async () => {
    const original = new StateBench();
    const permission = { access: 'readwrite', key: Buffer.from('a'), rangeEnd: Buffer.from([0]) } as const;
    const changes: Command[] = [
      { kind: 'user-add', user: 'root', passwordHash: '$2b$10$hash' },
      { kind: 'user-add', user: 'zoë', passwordHash: undefined },
      { kind: 'role-add', role: 'root' },
      { kind: 'role-add', role: 'writer' },
      { kind: 'role-grant', role: 'writer', permission },
      { kind: 'user-grant-role', user: 'root', role: 'root' },
      { kind: 'user-grant-role', user: 'zoë', role: 'writer' },
      { kind: 'auth-enable' },
    ];
    for (const each of changes) expect(original.apply(each).kind).toBe('auth-changed');
    expect(contents(restored(await saved(original)))).toEqual(contents(original));
  });

  it("leaves out the cluster's own keys, but keeps the revision", async () => {
    const original = new StateBench();
    original.put('a', '1');
    original.put('\0synod/nodes', '1');
    const copy = restored(await saved(original));
    expect(copy.list('')).toEqual(['a=1']);
    expect(copy.put('a', '2')).toMatchObject({ revision: 4n });
  });

  it('is rejected if Synod cannot store a key', async () => {
    const version = {
      place: { revision: 2n, sub: 0 },
      value: Buffer.alloc(0),
      createRevision: 2n,
      version: 1n,
      lease: 0n,
    };
    const record = encodeVersion({ ...version, key: Buffer.alloc(1_537, 'k') });
    const records = async function* (): AsyncGenerator<Entry[]> {
      yield await Promise.resolve([record]);
    };
    const body = await joined(databaseBody([{ name: 'key', records }]));
    expect(() => restored(Buffer.concat([databaseStart(body.length), body]))).toThrow(
      /^the key "k{40}"… at revision 2 has 1537 bytes, and Synod stores at most 1536; delete the key in etcd/,
    );
  });
});
