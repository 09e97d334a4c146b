import { CertsFolder } from '@synod/certificates';
import type { ClusterPlan, RunningProcess } from '@synod/launcher';
import { table } from './format';
import { DEFAULT_ENDPOINTS } from './session';
import { colorsOf, SYNOD, type TextStream } from './terminal';

/** Addresses and processes of a cluster that is ready. */
export interface ReadyCluster {
  readonly ready: true;
  readonly consensus: readonly string[];
  readonly storage: readonly string[];
  readonly coordinators: readonly string[];
  readonly masters: readonly string[];
  readonly workers: readonly string[];
  /** Address of the web console, for a browser. */
  readonly console: string;
  /** Same address, with the key that shows the logs and errors of this account's jobs. */
  readonly consoleLink: string;
  readonly processes: readonly RunningProcess[];
  /** Folder with the certificates. Only a secure cluster has the folder. */
  readonly certsDir?: string;
}

/** Prints a "Starting …" line, because startup takes several seconds. Prints nothing in JSON mode or if stdout is not a terminal. */
export function announceStart({ processes }: ClusterPlan, json: boolean): void {
  if (process.stdout.isTTY && !json) process.stdout.write(`Starting ${processes.length} processes …\n`);
}

/** Announces that the cluster is ready. Prints a summary on a terminal, and one line of JSON otherwise. */
export function announceReady(cluster: ReadyCluster, folder: string, json: boolean): void {
  const summary = process.stdout.isTTY && !json;
  process.stdout.write(summary ? summaryOf(cluster, folder, process.stdout) : `${JSON.stringify(cluster)}\n`);
}

/** Returns a human-readable summary: the addresses of each service, the data folder, and commands to try. */
export function summaryOf(cluster: ReadyCluster, folder: string, stream: TextStream): string {
  const { bold, cyan, green } = colorsOf(stream);
  const services = [
    ['consensus', cluster.consensus],
    ['storage-shard', cluster.storage],
    ['txn-coordinator', cluster.coordinators],
    ['mapreduce-master', cluster.masters],
    ['mapreduce-worker', cluster.workers],
  ] as const;
  const rows = services.map(([service, addresses]) => [service, addresses.join(' ')]);
  const copies =
    cluster.storage.length === 1 ? [['copies', 'one; for three, run "synod up" with a new --data folder']] : [];
  const commands = ['kv put greeting hello', 'kv get greeting', 'status'].map((command) => `${SYNOD} ${command}`);
  // Client commands find a cluster on the default ports by themselves.
  if (!DEFAULT_ENDPOINTS.includes(cluster.consensus[0] ?? '')) {
    commands.unshift(`export SYNOD_ENDPOINTS=${cluster.consensus.join(',')}`);
  }
  const { certsDir } = cluster;
  if (certsDir !== undefined) commands.unshift(`export SYNOD_CERTS_DIR=${shellWord(certsDir)}`);
  const section = (title: string, lines: readonly string[]): string[] => [
    `${bold(title)}\n`,
    indented(lines.map((line) => `${cyan(line)}\n`).join('')),
  ];
  return [
    `${green('Synod is ready.')} Ctrl-C stops it. The next start continues with the same data.\n`,
    indented(table([...rows, ['data', folder], ...copies])),
    ...section('Watch it in your browser:', [cluster.consoleLink]),
    ...section('Try in another terminal:', commands),
    ...(certsDir === undefined
      ? []
      : section('Every port requires TLS. Other clients need these flags:', otherClients(cluster))),
  ].join('\n');
}

/** Returns example etcdctl and grpcurl commands that connect to a secure cluster as root. */
function otherClients({ consensus: [member = ''] }: ReadyCluster): string[] {
  const certs = new CertsFolder('"$SYNOD_CERTS_DIR"');
  const { cert, key } = certs.filesOf({ kind: 'user', name: 'root' });
  const flags = `--cacert ${certs.authorityFiles.cert} \\\n  --cert ${cert} --key ${key}`;
  return [`etcdctl --endpoints https://${member} ${flags} member list`, `grpcurl ${flags} ${member} list`];
}

/** Quotes a text for a shell, if necessary. */
export function shellWord(text: string): string {
  return /^[\w./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

export function indented(lines: string): string {
  return lines.replaceAll(/^(?=.)/gm, '  ');
}
