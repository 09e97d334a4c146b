// The follower of `synod host --backup`. It is a client without ports or data, in a process of its own so that its end costs no node.
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { CertsFolder } from '@synod/certificates';
import { nodeEnvironment } from '@synod/launcher';
import { formatAddress } from '@synod/rpc';
import { onAbort } from '@synod/runtime';
import { UsageError } from '@synod/service-kit';
import { PROGRAMS } from '../foreground';
import type { HostPlan } from './host-plan';

/** Users as which the follower may act. It takes the first whose key the machine has. */
const USERS = ['backup', 'root'];
/** Pause before a restart. It begins at `first` and doubles up to `most`, which leaves other machines the time to take the turn. */
const RESTART_PAUSE_MS = { first: 1_000, most: 30_000 };
/** Time between SIGTERM and SIGKILL. */
const DRAIN_MS = 4_000;

/**
 * Returns the arguments of `synod` for this machine's follower; undefined without `--backup`.
 * @throws {UsageError} if the machine of a secure cluster has no key for the follower
 */
export function followerArguments({ backup, host, security }: HostPlan): string[] | undefined {
  if (backup === undefined) return undefined;
  const endpoints = host.members.map((member) => formatAddress({ host: member.host, port: member.ports.client }));
  return [
    ...['backup', 'follow', backup.place, '--take-turns', '--endpoints', endpoints.join()],
    ...(backup.keepMs === undefined ? [] : ['--keep', `${backup.keepMs}ms`]),
    ...(security === undefined ? [] : ['--certs-dir', security.certsDir, '--user', userIn(security.certsDir)]),
  ];
}

/** Runs the follower until `stop` aborts, and starts it again whenever it ends. */
export async function keepFollowing(args: readonly string[], stop: AbortSignal): Promise<void> {
  const { first, most } = RESTART_PAUSE_MS;
  for (let pauseMs = first; !stop.aborted; pauseMs = Math.min(2 * pauseMs, most)) {
    const startedMs = performance.now();
    const cause = await runFollower(args, stop);
    if (stop.aborted) return;
    process.stderr.write(`backup has ended, and is started again: ${cause}\n`);
    if (performance.now() - startedMs > most) pauseMs = first;
    await pause(pauseMs, undefined, { signal: stop }).catch(() => undefined);
  }
}

/** Returns the cause of the process's end. */
function runFollower(args: readonly string[], stop: AbortSignal): Promise<string> {
  return new Promise<string>((resolve, reject) => {
    const child = spawn(process.execPath, [path.join(PROGRAMS, 'cli', 'main.js'), ...args], {
      stdio: ['ignore', 'pipe', 'pipe'],
      // Ctrl-C must reach only the host, because a second signal ends a follower before it has saved its last changes.
      detached: true,
      env: { ...nodeEnvironment(), SYNOD_PARENT_PID: String(process.pid) },
    }).on('error', reject);
    if (child.pid === undefined) return;
    process.stdout.write(`backup is starting (pid ${child.pid})\n`);
    for (const input of [child.stdout, child.stderr])
      createInterface({ input }).on('line', (line) => process.stderr.write(`backup: ${line}\n`));
    const cancel = onAbort(stop, () => {
      child.kill('SIGTERM');
      setTimeout(() => child.kill('SIGKILL'), DRAIN_MS).unref();
    });
    child.once('close', (code, signal) => {
      cancel();
      resolve(signal ?? `exit code ${code}`);
    });
  }).catch((error: Error) => error.message);
}

function userIn(certsDir: string): string {
  const folder = new CertsFolder(certsDir);
  const user = USERS.find((name) => existsSync(folder.filesOf({ kind: 'user', name }).key));
  if (user !== undefined) return user;
  throw new UsageError(
    `--backup needs users/backup.pem and users/backup.key in ${certsDir}; create them with "synod certs add user backup", ` +
      'and the user with "synod user add backup --role root --no-password"',
  );
}
