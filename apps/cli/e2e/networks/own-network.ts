import { spawnSync } from 'node:child_process';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { isIPv4 } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { builtProgram, finished, type Finished, LoggedProcess, where } from '@synod/harness';

const NAMESPACES = ['--map-root-user', '--net', '--mount'];
/** Start of a shell script. Only root has the folders of `ip` in its path. */
const PRELUDE = 'set -e; PATH=$PATH:/usr/sbin:/sbin; ip link set lo up';
const FILES = ['hosts', 'resolv.conf', 'nsswitch.conf'];

/** Declares tests that need `OwnNetwork`. Elsewhere, prints that they are skipped. */
export function whereNetworksAreAllowed(what: string, tests: () => void): void {
  const trial = `${PRELUDE}; ip address add fd00::1/128 dev lo; mount --bind /dev/null /etc/hosts; nsenter --version`;
  const { status } = spawnSync('unshare', [...NAMESPACES, 'sh', '-c', trial]);
  where(status === 0, 'unshare, nsenter, mount, ip, IPv6, and the right to create namespaces', what, tests);
}

/** Network of one test, in namespaces: a loopback interface, its own files for name lookups, and its own name server. */
export class OwnNetwork {
  readonly folder = mkdtempSync(path.join(tmpdir(), 'synod-network-'));
  /** Process that holds the namespaces. */
  private readonly nameServer: LoggedProcess;
  private readonly processes: LoggedProcess[] = [];

  /**
   * @param setUp shell commands that change the interface
   * @param servers address of the name server, and optionally that of a server that never answers
   */
  constructor(setUp: string, servers: readonly [string, string?]) {
    writeFileSync(this.at('hosts'), '127.0.0.1 localhost\n::1 localhost\n');
    writeFileSync(this.at('nsswitch.conf'), 'hosts: files dns\n');
    this.useNameServers(servers[0]);
    this.setNames({});
    const mounts = FILES.map((name) => `mount --bind ${name} /etc/${name}`).join('; ');
    const server = [process.execPath, path.join(__dirname, 'name-server.mjs'), 'zone', ...servers];
    this.nameServer = new LoggedProcess('the name server', {
      interpreter: 'unshare',
      program: '--propagation=private',
      flags: [...NAMESPACES, 'sh', '-c', `${PRELUDE}; ${setUp}; ${mounts}; exec "$@"`, 'sh', ...(server as string[])],
      folder: this.folder,
    });
  }

  async ready(): Promise<void> {
    await this.nameServer.logged('serving names');
  }

  /** End of the log of each started program. */
  get lastLines(): string {
    return this.processes.map(({ log }) => log.split('\n').slice(-3).join('\n')).join('\n\n');
  }

  at(name: string): string {
    return path.join(this.folder, name);
  }

  useNameServers(...addresses: string[]): void {
    writeFileSync(this.at('resolv.conf'), addresses.map((address) => `nameserver ${address}\n`).join(''));
  }

  /** Replaces the records of the name server. An IPv6 address must have the form `first::last`. */
  setNames(names: Readonly<Record<string, string>>): void {
    const zone = Object.entries(names).map(([name, address]) => `${name} ${hexOf(address)}`);
    writeFileSync(this.at('zone.new'), zone.join('\n'));
    renameSync(this.at('zone.new'), this.at('zone'));
  }

  /** Starts a built program, which runs until `close`. */
  start(app: string, flags: readonly string[]): LoggedProcess {
    return this.startScript(builtProgram(app), flags, app);
  }

  /** Starts Node.js with a script, which runs until `close`. */
  startScript(script: string, flags: readonly string[], name = path.basename(script)): LoggedProcess {
    const [program = '', ...rest] = this.entering([script, ...flags]);
    const started = new LoggedProcess(name, { interpreter: 'nsenter', program, flags: rest });
    this.processes.push(started);
    return started;
  }

  /** Runs Node.js, and waits until it ends. */
  node(args: readonly string[]): Promise<Finished> {
    return finished('nsenter', this.entering(args));
  }

  synod(...args: string[]): Promise<Finished> {
    return this.node([builtProgram('cli'), ...args]);
  }

  async close(): Promise<void> {
    await Promise.all([...this.processes, this.nameServer].map((each) => each.end('SIGTERM')));
    rmSync(this.folder, { recursive: true });
  }

  private entering(args: readonly string[]): string[] {
    const namespaces = [`--target=${this.nameServer.pid}`, '--user', '--net', '--mount', '--preserve-credentials'];
    return [...namespaces, '--wd', process.execPath, ...args];
  }
}

function hexOf(address: string): string {
  if (isIPv4(address)) return Buffer.from(address.split('.').map(Number)).toString('hex');
  const [first = '', last = ''] = address.split('::');
  return first.padStart(4, '0') + last.padStart(28, '0');
}
