// An executor loads this module on first use. Loading gRPC would be half of its start, and a map over files never calls another node.
import type { ExecutorPorts } from '@synod/engine';
import { readCredentials } from '@synod/metadata';
import { dialCluster } from '@synod/routing';
import { channelTls, clientTlsFiles, GrpcChannels, TlsMaterial } from '@synod/rpc';
import { silentLog, type Tracer } from '@synod/runtime';
import { StoreClient } from '@synod/store-client';
import { clusterStore } from '../store/cluster-store';
import { grpcShuffle } from './grpc-shuffle';

export type ClusterPorts = Pick<ExecutorPorts, 'shuffle' | 'store'>;

export interface ClusterAccess {
  readonly endpoints: string[];
  /** Absolute paths, or empty. */
  readonly credentialsFile: string;
  readonly certsDir: string;
  readonly token: string | undefined;
  readonly tracer: Tracer;
}

export function clusterPorts({ endpoints, credentialsFile, certsDir, token, tracer }: ClusterAccess): ClusterPorts {
  const password = credentialsFile === '' ? undefined : readCredentials(credentialsFile);
  const tls = certsDir === '' ? undefined : clientTlsFiles(certsDir);
  const credentials = token === undefined ? password : { token };
  const store = clusterStore(async () => {
    const link = await dialCluster({ endpoints, credentials, tls, tracer, application: 'synod job' });
    return new StoreClient(link.etcd, () => link.endpoints, link.ports);
  });
  const channels = new GrpcChannels({}, channelTls(tls && new TlsMaterial(tls, silentLog)));
  return { shuffle: grpcShuffle(channels, token), store };
}
