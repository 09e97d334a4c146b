import { createHash } from 'node:crypto';
import { closeSync, ftruncateSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { fuzz, ofKind } from '@synod/harness';
import type { Entry } from '@synod/runtime';
import { MemoryStore } from '@synod/runtime/testing';
import { databaseBody, databaseStart } from './bbolt/writer';
import {
  BUCKETS,
  decodeRole,
  encodeLease,
  encodePlace,
  encodeRole,
  encodeUser,
  encodeVersion,
  int64,
  NAMES,
} from './etcd-records';
import { openSnapshot } from './open-snapshot';
import type { SnapshotStatus } from '../snapshot-source';

const PAGE_BYTES = 4_096;
const key = Buffer.from('key');
const place = { revision: 2n, sub: 0 };
const VERSION = encodeVersion({ place, key, value: key, createRevision: 2n, version: 1n, lease: 7n });
const RECORDS: Record<string, Entry> = {
  [BUCKETS.auth]: { key: Buffer.from(NAMES.authRevision), value: int64(3n) },
  [BUCKETS.roles]: encodeRole({ name: 'r', permissions: [{ access: 'write', key, rangeEnd: key }] }),
  [BUCKETS.users]: encodeUser({ name: 'u', passwordHash: 'hash', roles: ['r'] }),
  [BUCKETS.keys]: VERSION,
  [BUCKETS.leases]: encodeLease({ id: 7n, ttlSeconds: 60n, remainingSeconds: 5n }),
  [BUCKETS.meta]: { key: Buffer.from(NAMES.compactionFinished), value: encodePlace(place) },
};
const isOwnError = ofKind('corrupt', 'invalid-argument');

let [file, descriptor] = ['', 0];
let database: Buffer;
/** Used part of each page. Changes of the zeros after it would test nothing. */
const samples: Buffer[] = [];

beforeAll(async () => {
  file = path.join(mkdtempSync(path.join(tmpdir(), 'synod-test-')), 'snapshot');
  descriptor = openSync(file, 'w');
  const buckets = Object.entries(RECORDS).map(([name, record]) => ({
    name,
    async *records() {
      yield [record];
    },
  }));
  const pieces: Buffer[] = [];
  for await (const piece of databaseBody(buckets)) pieces.push(piece);
  database = Buffer.concat([databaseStart(Buffer.concat(pieces).length), ...pieces]);
  for (let at = 0; at < database.length; at += PAGE_BYTES) {
    const page = database.subarray(at, at + PAGE_BYTES);
    samples.push(page.subarray(0, page.findLastIndex(Boolean) + 1));
  }
});

afterAll(() => {
  closeSync(descriptor);
  rmSync(path.dirname(file), { recursive: true });
});

function withPage(page: Buffer, index: number): Buffer {
  const changed = Buffer.from(database);
  changed.set(Buffer.concat([page], PAGE_BYTES), index * PAGE_BYTES);
  return changed;
}

/** Describes and restores a snapshot. @param digested bytes whose digest ends the file */
async function read(bytes: Buffer, digested = bytes): Promise<SnapshotStatus> {
  const whole = Buffer.concat([bytes, createHash('sha256').update(digested).digest()]);
  ftruncateSync(descriptor, writeSync(descriptor, whole, 0, whole.length, 0));
  const snapshot = await openSnapshot(file, 'required');
  try {
    const [status, store] = [await snapshot.status(), new MemoryStore()];
    for await (const step of snapshot.restore()) store.transaction(step);
    return status;
  } finally {
    await snapshot.close();
  }
}

it('a damaged snapshot is never misread', () =>
  fuzz({
    samples,
    parse: (page, index) => read(withPage(page, index), database),
    matches: (status, original) => isDeepStrictEqual(status, original),
    isOwnError,
  }));

it('a changed snapshot with a correct digest is restored or rejected', () =>
  fuzz({ samples, repair: withPage, parse: (bytes) => read(bytes), isOwnError }));

it('a snapshot with a malformed version of a key is corrupt', async () => {
  const changed = Buffer.from(database);
  changed[changed.indexOf(VERSION.value) + 1] = 100;
  await expect(read(changed)).rejects.toMatchObject({ kind: 'corrupt' });
});

it('a role with an unknown type of permission is corrupt', () => {
  const record = { key, value: Buffer.from('12020809', 'hex') };
  expect(() => decodeRole(record)).toThrow(expect.objectContaining({ kind: 'corrupt' }) as Error);
});
