import path from 'node:path';
import { CertsFolder } from '@synod/certificates';
import { addressesOf, type ClusterPlan } from '@synod/launcher';
import type { Service } from '@synod/metadata';
import { localAddress } from '@synod/rpc';
import { table } from '../format';
import { colorsOf, type TextStream } from '../terminal';
import { indented, shellWord } from '../up-report';

interface FirstCall {
  readonly method: string;
  readonly request: object;
  /** Whether the call has steps that are worth showing. */
  readonly isTraced?: boolean;
}

/** Calls that succeed in a new cluster, in any order and any number of times. */
const FIRST_CALLS: Readonly<Record<Service, FirstCall>> = {
  consensus: { method: 'etcdserverpb.KV/Put', request: { key: btoa('hello'), value: btoa('world') }, isTraced: true },
  'storage-shard': { method: 'synod.storage.v1.Storage/Status', request: {} },
  'txn-coordinator': {
    method: 'synod.store.v1.Store/Execute',
    request: { then: [{ put: { key: 'hello', text: 'world' } }, { get: 'hello' }] },
    isTraced: true,
  },
  'mapreduce-master': { method: 'synod.mapreduce.v1.MapReduce/ListJobs', request: {} },
  'mapreduce-worker': { method: 'grpc.health.v1.Health/Check', request: {} },
};

/** Returns the lines that announce a ready service: its ports, its logs and a first call. */
export function welcomeOf(service: Service, plan: ClusterPlan, folder: string, stream: TextStream): string {
  const { cyan, green } = colorsOf(stream);
  const processes = plan.processes.filter((each) => each.service === service);
  const rows = [
    ['gRPC', addressesOf(plan, service).join(' ')],
    ['metrics', processes.map(({ ports }) => localAddress(ports.http)).join(' ')],
    ['logs', logsOf(service, folder)],
    ['try', cyan(grpcurlLine(service, plan))],
  ];
  return `${green(`${service}: ${processes.map(({ id }) => id).join(', ')} ready`)}\n${indented(table(rows))}`;
}

/** Returns the pattern of a service's log files. */
export function logsOf(service: Service, folder: string): string {
  return path.join(folder, 'logs', `${service}-*.log`);
}

function grpcurlLine(service: Service, plan: ClusterPlan): string {
  const { method, request, isTraced = false } = FIRST_CALLS[service];
  const [address = ''] = addressesOf(plan, service);
  const header = isTraced ? ['-H', 'x-trace-id: hello'] : [];
  const words = [...transportFlags(plan), ...header, '-d', JSON.stringify(request)];
  return ['grpcurl', ...words.map(shellWord), address, method].join(' ');
}

function transportFlags({ security }: ClusterPlan): string[] {
  if (security === undefined) return ['-plaintext'];
  const certs = new CertsFolder(security.certsDir);
  const { cert, key } = certs.filesOf({ kind: 'user', name: 'root' });
  return ['-cacert', certs.authorityFiles.cert, '-cert', cert, '-key', key];
}
