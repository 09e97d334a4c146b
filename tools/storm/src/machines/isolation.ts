import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { faketimeLibrary } from './wall-clock';

/** Programs that the tests of broken links run, with their Debian packages. */
const LINK_PACKAGES = { unshare: 'util-linux', mount: 'mount', ip: 'iproute2', nft: 'nftables' };
/** Programs that the storm runs. */
const STORM_PACKAGES = { ...LINK_PACKAGES, vde_switch: 'vde-switch', wirefilter: 'vde-wirefilter' };

const NODE_FLAGS = ['--enable-source-maps', '--trace-warnings'];
const UNSHARE = ['--net', '--mount', '--pid', '--mount-proc', '--fork', '--kill-child'];

/**
 * Shell command that runs as the init process of the namespaces. It mounts a tmpfs over the folders in which `ip netns` and libfaketime
 * leave files. The shell remains the storm's parent, because a shell reaps orphaned processes and Node.js does not.
 */
const INIT = 'mkdir -p /run/netns && mount -t tmpfs storm /run/netns && mount -t tmpfs storm /dev/shm && "$@"; exit $?';

/** Returns what this machine lacks for a storm or for the tests of broken links, in words; undefined if it has everything. */
export function missing(purpose: 'storm' | 'links' = 'storm'): string | undefined {
  if (process.platform !== 'linux') return 'Linux';
  if (process.getuid?.() !== 0) return 'root, for network namespaces and mounts';
  const folders = (process.env['PATH'] ?? '').split(path.delimiter);
  const packages = Object.entries(purpose === 'storm' ? STORM_PACKAGES : LINK_PACKAGES)
    .filter(([program]) => !folders.some((folder) => existsSync(path.join(folder, program))))
    .map(([, name]) => name);
  if (purpose === 'storm' && faketimeLibrary() === undefined) packages.push('libfaketime');
  if (packages.length > 0) return `programs: apt-get install ${[...new Set(packages)].join(' ')}`;
  if (purpose === 'storm' && !existsSync('/dev/net/tun')) return '/dev/net/tun, for tap devices';
  if (spawnSync('unshare', [...UNSHARE, 'true']).status !== 0)
    return 'the right to create namespaces, which a container has only with --privileged';
  return undefined;
}

/**
 * Runs a script in its own namespaces for network, mounts and processes, and returns its exit code. When the script ends, the kernel
 * removes every process, mount and device that it made.
 *
 * The script must stop when its standard input ends. That happens at the first signal, and also if this process is killed. A second
 * signal kills the script.
 */
export async function isolated(script: string, args: readonly string[]): Promise<number> {
  const line = [...UNSHARE, 'sh', '-c', INIT, 'storm', process.execPath, ...NODE_FLAGS, script, ...args];
  // In a session of its own, so that Ctrl-C does not reach the nodes.
  const child = spawn('unshare', line, { stdio: ['pipe', 'inherit', 'inherit'], detached: true });
  let firstSignalMs: number | undefined;
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    process.on(signal, () => {
      firstSignalMs ??= performance.now();
      child.stdin.destroy();
      // One Ctrl-C arrives several times, because npm and its scripts pass it on.
      if (performance.now() - firstSignalMs > 1_000) child.kill('SIGKILL');
    });
  }
  await once(child, 'exit');
  return child.exitCode ?? 1;
}
