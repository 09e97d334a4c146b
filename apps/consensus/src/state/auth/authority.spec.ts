import * as fc from 'fast-check';
import { compare, get, put, remove, StateBench, txn, under } from '../../testing/state-bench';
import type { Command } from '../command';
import type { OperationRequest } from '../requests';
import { spanIncludes, spanOf } from '../span';
import type { Access } from './auth-space';
import { MEMBER, NOBODY, type Authority } from './authority';
import { Grants } from './grants';

class Bench extends StateBench {
  constructor() {
    super();
    this.grant('all', 'readwrite', 'all/', 'all0');
    this.grant('look', 'read', 'look/', 'look0');
    this.grant('drop', 'write', 'drop/', 'drop0');
    this.apply({ kind: 'user-add', user: 'root', passwordHash: 'h' });
    this.apply({ kind: 'user-grant-role', user: 'root', role: 'root' });
    this.apply({ kind: 'user-add', user: 'ann', passwordHash: 'h' });
    for (const role of ['all', 'look', 'drop']) this.apply({ kind: 'user-grant-role', user: 'ann', role });
    this.apply({ kind: 'auth-enable' });
  }

  grant(role: string, access: Access, key: string, rangeEnd: string): void {
    const by = this.machine.authSpace.meta(this.store).enabled ? MEMBER : NOBODY;
    this.apply({ kind: 'role-add', role }, by);
    const permission = { access, key: Buffer.from(key), rangeEnd: Buffer.from(rangeEnd) };
    this.apply({ kind: 'role-grant', role, permission }, by);
  }

  user(name: string): Authority {
    return { kind: 'user', name, revision: this.machine.authSpace.meta(this.store).revision };
  }

  /**
   * Applies a command on behalf of `authority`.
   * @returns the error, or `done`
   */
  as(authority: Authority, command: Command): string {
    const result = this.apply(command, authority);
    return result.kind === 'refused' ? result.error : 'done';
  }

  /**
   * Checks the permissions of `authority` for a read.
   * @returns the error name, or `done` if the read is allowed
   */
  check(authority: Authority, request: OperationRequest): string {
    return this.machine.authorities.refuseOperation(this.store, authority, request) ?? 'done';
  }
}

const DENIED = 'permission-denied';

it('a user may access keys as far as its roles permit', () => {
  const bench = new Bench();
  const ann = bench.user('ann');
  expect(
    [put('all/x', '1'), put('drop/x', '1'), put('look/x', '1'), put('else', '1')].map((c) => bench.as(ann, c)),
  ).toEqual(['done', 'done', DENIED, DENIED]);
  expect([get('all/x'), get('look/x'), get('drop/x'), get('else')].map((r) => bench.check(ann, r))).toEqual([
    'done',
    'done',
    DENIED,
    DENIED,
  ]);
  expect([under('all/'), under('al'), under('look/x')].map((r) => bench.check(ann, r))).toEqual([
    'done',
    DENIED,
    'done',
  ]);
  expect(
    [remove('drop/', 'drop0'), remove('drop/', 'drop1'), remove('all/', '\0')].map((c) => bench.as(ann, c)),
  ).toEqual(['done', DENIED, DENIED]);
});

it('a write that returns the previous value needs read permission too', () => {
  const bench = new Bench();
  const ann = bench.user('ann');
  expect(bench.as(ann, put('drop/x', '1', { previous: true }))).toBe(DENIED);
  expect(bench.as(ann, { ...remove('drop/x'), previous: true })).toBe(DENIED);
  expect(bench.as(ann, put('all/x', '1', { previous: true }))).toBe('done');
});

// Bugs of etcd: permissions were not checked for the operations of nested transactions (GHSA-rfx7-8w68-q57q). For a put in a transaction,
// they were not checked for `prev_kv` and for the lease (GHSA-x35m-3gp4-4fh5).
it('a transaction needs permission for all of its operations, at any depth and on both paths', () => {
  const bench = new Bench();
  const ann = bench.user('ann');
  const never = compare('all/x', 'version', 'greater', 99n);
  const outcomes = [
    txn([compare('else', 'version', 'equal', 0n)], []),
    txn([never], [put('else', '1')], []),
    txn([never], [], [txn([], [txn([], [put('else', '1')])])]),
    txn([], [put('drop/x', '1', { previous: true })]),
    txn([], [get('drop/x')]),
    txn([compare('look/x', 'version', 'equal', 0n)], [put('all/x', '1'), get('look/x')]),
  ].map((command) => bench.as(ann, command));
  expect(outcomes).toEqual([DENIED, DENIED, DENIED, DENIED, DENIED, 'done']);
});

// Bug CVE-2026-33343 of etcd and similar ones. The end of a lease deletes the keys attached to it, so it needs permission for these keys.
it('a user may end, share or list a lease only with permission for all of its keys', () => {
  const bench = new Bench();
  const ann = bench.user('ann');
  bench.apply({ kind: 'lease-grant', id: 1n, ttlSeconds: 60n }, MEMBER);
  bench.apply({ kind: 'lease-grant', id: 2n, ttlSeconds: 60n }, ann);
  bench.apply(put('else', '1', { lease: 1n }), MEMBER);
  expect(bench.as(ann, put('all/x', '1', { lease: 1n }))).toBe(DENIED);
  expect(bench.as(ann, txn([], [put('all/x', '1', { lease: 1n })]))).toBe(DENIED);
  expect(bench.as(ann, { kind: 'lease-revoke', id: 1n })).toBe(DENIED);
  expect(bench.machine.authorities.refuseLease(bench.store, ann, 1n, 'read')).toBe(DENIED);
  expect(bench.as(ann, put('all/x', '1', { lease: 2n }))).toBe('done');
  expect(bench.as(ann, { kind: 'lease-revoke', id: 2n })).toBe('done');
  expect(bench.as(NOBODY, { kind: 'lease-grant', id: 3n, ttlSeconds: 60n })).toBe('user-empty');
});

// Bug etcd#14571: permissions changed between the check and the write, and replicas decided differently.
it('a write is checked against the permissions at its log position', () => {
  const bench = new Bench();
  const ann = bench.user('ann');
  bench.apply({ kind: 'user-revoke-role', user: 'ann', role: 'all' }, MEMBER);
  expect(bench.as(ann, put('all/x', '1'))).toBe('auth-old-revision');
  expect(bench.as(bench.user('ann'), put('all/x', '1'))).toBe(DENIED);
  bench.apply({ kind: 'user-delete', user: 'ann' }, MEMBER);
  expect(bench.as(bench.user('ann'), put('drop/x', '1'))).toBe(DENIED);
  expect(bench.list('')).toEqual([]);
});

it('an anonymous caller is rejected while authentication is enabled', () => {
  const bench = new Bench();
  expect(bench.as(NOBODY, put('all/x', '1'))).toBe('user-empty');
  expect(bench.as(NOBODY, { kind: 'auth-disable' })).toBe('user-empty');
  expect(bench.as(MEMBER, { kind: 'compact-step', events: 1 })).toBe('done');
  expect(bench.as(bench.user('root'), { kind: 'auth-disable' })).toBe('done');
  expect(bench.as(NOBODY, put('anything', '1'))).toBe('done');
});

it('only a user with the root role may administer, and it may do everything else too', () => {
  const bench = new Bench();
  expect(bench.as(bench.user('root'), put('else', '1', { previous: true }))).toBe('done');
  const administration: Command[] = [
    { kind: 'compact', revision: 2n },
    { kind: 'user-add', user: 'eve', passwordHash: 'h' },
    { kind: 'user-grant-role', user: 'ann', role: 'root' },
    { kind: 'role-add', role: 'x' },
    { kind: 'auth-disable' },
  ];
  expect(administration.map((command) => bench.as(bench.user('ann'), command))).toEqual(Array(5).fill(DENIED));
  // This check accepts a token from before the last change to users or roles. Otherwise an administrator would have to log in again after
  // each change.
  const root: Authority = { kind: 'user', name: 'root', revision: 1n };
  expect(administration.map((command) => bench.as(root, command))).toEqual(Array(5).fill('done'));
});

describe('grants', () => {
  const bytes = fc.uint8Array({ maxLength: 2, max: 3 }).map((each) => Buffer.from(each));
  const ranges = fc.record({ access: fc.constant('read' as const), key: bytes, rangeEnd: bytes });
  const universe = [0, 1, 2].flatMap((length) => keysOf(length));

  function keysOf(length: number): Buffer[] {
    if (length === 0) return [Buffer.alloc(0)];
    return keysOf(length - 1).flatMap((key) => [0, 1, 2, 3].map((byte) => Buffer.concat([key, Buffer.from([byte])])));
  }

  // Bug GHSA-xg4h-6gfc-h4m8 of etcd: for a range without an end, only the permission for the first key was checked.
  it('never permit a range with a key that no permission covers', async () => {
    await fc.assert(
      fc.property(fc.array(ranges, { maxLength: 4 }), bytes, bytes, (permissions, key, rangeEnd) => {
        if (!new Grants(false, permissions).allow('read', key, rangeEnd)) return;
        const spans = permissions.map((each) => spanOf(each.key, each.rangeEnd));
        for (const each of universe.filter((one) => spanIncludes(spanOf(key, rangeEnd), one))) {
          expect(spans.some((span) => spanIncludes(span, each))).toBe(true);
        }
      }),
      { numRuns: 2_000 },
    );
    const one = new Grants(false, [{ access: 'read', key: Buffer.from('a'), rangeEnd: Buffer.alloc(0) }]);
    expect(one.allow('read', Buffer.from('a'), Buffer.from([0]))).toBe(false);
  });

  it('permit a range that several permissions cover together', () => {
    const parts = [
      ['b', 'd'],
      ['a', 'b'],
      ['d', '\0'],
    ].map(([key = '', rangeEnd = '']) => ({
      access: 'readwrite' as const,
      key: Buffer.from(key),
      rangeEnd: Buffer.from(rangeEnd),
    }));
    const allow = (use: 'read' | 'write', key: string, rangeEnd: string): boolean =>
      new Grants(false, parts).allow(use, Buffer.from(key), Buffer.from(rangeEnd));
    expect([allow('write', 'a', '\0'), allow('read', 'a', 'z'), allow('read', '\0', '\0')]).toEqual([
      true,
      true,
      false,
    ]);
  });
});
