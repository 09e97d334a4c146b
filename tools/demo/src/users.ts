import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { permissionOf, RIGHTS_AGE_US_MAX } from '@synod/access';
import { serviceDefinition } from '@synod/messages';
import type { EtcdCoordination, PasswordCredentials } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import type { DemoCluster } from './demo-cluster';
import type { Report } from './report';

const AUTH = serviceDefinition('etcdserverpb.Auth');

/** Adds a user with a random password. The user may read and write one prefix of the store. */
export async function addUser(root: EtcdCoordination, name: string, prefix: string): Promise<PasswordCredentials> {
  const password = randomUUID();
  const perm = permissionOf({ kind: 'store', prefix: Buffer.from(prefix), use: 'read-write' });
  await root.write(AUTH.RoleAdd, { name });
  await root.write(AUTH.RoleGrantPermission, { name, perm });
  await root.write(AUTH.UserAdd, { name, password });
  await root.write(AUTH.UserGrantRole, { user: name, role: name });
  return { user: name, password };
}

/** Shows that a secure cluster denies access to unauthenticated callers, to removed users, and to keys outside a user's allowed prefix. */
export async function showUsers(
  report: Report,
  cluster: DemoCluster,
  root: EtcdCoordination,
): Promise<Record<string, number>> {
  const expect = (name: string, outcome: string, expected: string): void =>
    report.check(`users: ${name}`, outcome === expected, outcome);
  expect('a forged token is refused', await outcomeOf(cluster.connect({ token: randomUUID() })), 'unauthenticated');

  const alice = await cluster.connect(await addUser(root, 'alice', 'alice/'));
  const put = (key: string): Promise<string> => outcomeOf(alice.kv.put(Buffer.from(key), Buffer.from('hello')));
  try {
    expect('alice may write alice/note', await put('alice/note'), 'accepted');
    expect('alice may not write bob/note', await put('bob/note'), 'permission-denied');

    await root.write(AUTH.UserDelete, { name: 'alice' });
    const removedAt = performance.now();
    const elapsedMs = (): number => Math.round(performance.now() - removedAt);
    let outcome: string;
    do {
      await pause(20);
      outcome = await put('alice/note');
    } while (outcome === 'accepted' && elapsedMs() < RIGHTS_AGE_US_MAX / 1_000);
    expect('the open stream of a removed user is refused', outcome, 'unauthenticated');
    const revocationMs = elapsedMs();
    report.say(`The removal of alice took effect after ${revocationMs} ms.`);
    return { revocationMs };
  } finally {
    await alice.close();
  }
}

/** Returns `accepted`, or the kind of the request's error. */
async function outcomeOf(request: Promise<unknown>): Promise<string> {
  try {
    await request;
    return 'accepted';
  } catch (error) {
    if (error instanceof SynodError) return error.kind;
    throw error;
  }
}
