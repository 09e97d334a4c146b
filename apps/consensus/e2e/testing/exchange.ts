import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { builtProgram, eventually, freePorts, LoggedProcess, whereInstalled } from '@synod/harness';
import { TestAuthority } from '@synod/test-authority';
import { Etcdctl } from '../etcdctl';

const NAMES = ['infra0', 'infra1', 'infra2'] as const;

/** Start script for one member: `start.sh NAME CLIENT_PORT PEER_PORT`. Only the name of the program differs between etcd and Synod. */
const script = (program: string, scheme: string, members: string, security: string): string => `#!/bin/sh
exec ${program} --name $1 --data-dir data/$1 --wal-dir log/$1 \\
  --listen-client-urls ${scheme}://127.0.0.1:$2 --advertise-client-urls ${scheme}://127.0.0.1:$2 \\
  --listen-peer-urls ${scheme}://127.0.0.1:$3 --initial-advertise-peer-urls ${scheme}://127.0.0.1:$3 \\
  --initial-cluster ${members} --initial-cluster-token tkn --initial-cluster-state new \\
  --snapshot-count 10000 --quota-backend-bytes=4294967296 --auto-compaction-retention 1 --auto-compaction-retention=2 \\
  -heartbeat-interval 100 --election-timeout 1000 --logger zap --log-outputs stderr --max-wals 5 --enable-v2=false ${security}
`;

/** Test commands, one per line. Each must print the same output with etcd and with Synod. */
const COMMANDS = `
put greeting hello
put greeting hallo --prev-kv
get greeting
put a/1 one
put a/2 two
get --prefix a/ --keys-only
get --prefix a/ --order=DESCEND --limit=1
get absent
del a/1 --prev-kv
del absent
put
get greeting --rev=1000000
lease grant 100
lease timetolive 123
lease list
get greeting -w json
member list
member list -w table
member remove 1234
endpoint health
alarm list
user add ann:secret
user grant-role ann missing
role add reader
role grant-permission reader read a/ --prefix=true
role get reader
user grant-role ann reader
user get ann
user list
auth enable
user add root:secret
user grant-role root root
auth enable
get greeting
--user ann:secret get --prefix a/
--user ann:secret put a/3 three
--user ann:wrong get a/2
--user root:secret auth disable
defrag
`;

interface Variant {
  readonly scheme: 'http' | 'https';
  /** TLS flags for the start script. `$1` expands to the member name. */
  readonly security: string;
  readonly etcdctl: readonly string[];
}

const VARIANTS = {
  'without TLS': { scheme: 'http', security: '', etcdctl: [] },
  'with certificates for clients and members': {
    scheme: 'https',
    security: `--cert-file $1.pem --key-file $1.key --trusted-ca-file ca.pem --client-cert-auth \\
      --peer-cert-file $1.pem --peer-key-file $1.key --peer-trusted-ca-file ca.pem --peer-client-cert-auth=true \\
      --peer-cert-allowed-hostname localhost --cipher-suites TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256`,
    etcdctl: ['--cacert=ca.pem', '--cert=client.pem', '--key=client.key'],
  },
  'with automatic TLS': {
    scheme: 'https',
    security: '--auto-tls --peer-auto-tls',
    etcdctl: ['--insecure-transport=false', '--insecure-skip-tls-verify'],
  },
} as const satisfies Readonly<Record<string, Variant>>;

/** Starts three members from a shell script, runs the test commands, and restarts the members. Returns the output of the commands. */
async function session(program: string, { scheme, security, etcdctl: flags }: Variant, ports: readonly number[]) {
  const folder = mkdtempSync(path.join(tmpdir(), 'synod-exchange-'));
  const authority = await TestAuthority.create('authority');
  authority.write(folder, 'ca');
  for (const name of [...NAMES, 'client']) await authority.issue(folder, name);
  const members = NAMES.map((name, index) => `${name}=${scheme}://127.0.0.1:${ports[2 * index + 1]}`).join();
  writeFileSync(path.join(folder, 'start.sh'), script(program, scheme, members, security));
  const start = (): LoggedProcess[] =>
    NAMES.map((name, index) => {
      const own = ports.slice(2 * index, 2 * index + 2).map(String);
      return new LoggedProcess(name, { interpreter: 'sh', program: 'start.sh', flags: [name, ...own], folder });
    });
  const urls = NAMES.map((_, index) => `${scheme}://127.0.0.1:${ports[2 * index]}`);
  const etcdctl = new Etcdctl(() => urls, flags);
  const healthy = (): Promise<unknown> =>
    eventually('healthy members', async () => (await etcdctl.run(['endpoint', 'health'], { cwd: folder })).code === 0);
  let processes = start();
  try {
    await healthy();
    const outputs: string[] = [];
    for (const command of COMMANDS.trim().split('\n')) {
      const { code, output } = await etcdctl.run(command.split(' '), { cwd: folder });
      outputs.push(`$ ${command}\n${comparable(output)}exit code ${code}\n`);
    }
    await Promise.all(processes.map((each) => each.end('SIGTERM')));
    processes = start();
    await healthy();
    const { output } = await etcdctl.run(['get', '', '--from-key'], { cwd: folder });
    return { outputs, afterRestart: output };
  } catch (error) {
    throw new Error(`${program}: ${String(error)}\n${processes.map(({ log }) => log.slice(-2_000)).join('\n')}`);
  } finally {
    await Promise.all(processes.map((each) => each.end('SIGKILL')));
    rmSync(folder, { recursive: true });
  }
}

/**
 * Normalizes etcdctl output for comparison. Removes ids, terms, durations and log lines, which differ between runs. Sorts the lines,
 * because etcd orders members by their random ids.
 */
function comparable(output: string): string {
  const lines = output
    .replaceAll(/^\{"level":.*\n/gm, '')
    .replaceAll(/\b([0-9a-f]{12,16}|\d{17,20})\b|(?<="raft_term":)\d+/g, 'ID')
    .replaceAll(/took = [^\s]+|\b\d+(\.\d+)?m?s\b/g, 'TIME');
  return (
    lines
      .replaceAll(/ *\| */g, ' | ')
      .replaceAll(/-{2,}/g, '--')
      .split('\n')
      .sort()
      .join('\n')
      .trim() + '\n'
  );
}

/** Defines a test that runs the same start script with etcd and with Synod, and compares what etcdctl prints. */
export function testExchange(...names: readonly (keyof typeof VARIANTS)[]): void {
  whereInstalled('etcd', "a start script of etcd with only the program's name changed", () => {
    whereInstalled('etcdctl', 'compared with etcdctl', () => {
      it.each(names)('gives the same answers %s', async (name) => {
        const variant = VARIANTS[name];
        const ports = await freePorts(6);
        const folder = mkdtempSync(path.join(tmpdir(), 'synod-program-'));
        // The npm package installs the same command.
        const program = path.join(folder, 'synod-consensus');
        writeFileSync(program, `#!/bin/sh\nexec ${process.execPath} ${builtProgram('consensus')} "$@"\n`);
        chmodSync(program, 0o755);
        const expected = await session('etcd', variant, ports);
        expect(await session(program, variant, ports)).toEqual(expected);
        rmSync(folder, { recursive: true });
      });
    });
  });
}
