import { randomUUID } from 'node:crypto';
import path from 'node:path';
import { connect, type ConnectOptions, type Synod } from '@synod/sdk';
import { persist } from '../workloads/answers';
import { type Cluster, PROGRAMS } from './cluster';
import { command } from './command';
import { ENDPOINTS } from './layout';

/** Prefix of all keys and locks that the users may touch. */
export const GRANTED = 'storm/';

/** Creates users without the role `root`, and returns three connections: two with a certificate, and one with a password. */
export async function connectUsers({ certs }: Cluster): Promise<Synod[]> {
  const connection = ['--endpoints', ENDPOINTS.join(','), '--certs-dir', certs.path, '--user', 'root'];
  const synod = (line: string, input?: string): Promise<string> =>
    command(process.execPath, [path.join(PROGRAMS, 'cli/main.js'), ...line.split(' '), ...connection], input);
  const password = randomUUID();
  await synod(`role add storm --read ${GRANTED} --write ${GRANTED} --jobs`);
  await synod(`role grant storm --coordination --read ${GRANTED} --write ${GRANTED}`);
  await synod('role grant storm --read synod/queues/storm- --write synod/queues/storm-');
  await synod('user add certified --role storm --no-password');
  await synod('user add typed --role storm', `${password}\n`);
  await certs.issue({ kind: 'user', name: 'certified' });
  const logins = [{ user: 'certified' }, { user: 'typed', password }, { user: 'certified' }];
  const options = { endpoints: ENDPOINTS, certsDir: certs.path };
  return Promise.all(logins.map((login) => persist(() => connect({ ...login, ...options }))));
}

/** Returns the options with which a further process connects, after `connectUsers`. */
export function loginOf({ certs }: Cluster): ConnectOptions {
  return { endpoints: ENDPOINTS, certsDir: certs.path, user: 'certified' };
}
