import type { ChannelTls, TlsMaterial } from '@synod/rpc';

/** Pattern for the gRPC method paths that this client calls only on the consensus service. */
const PACKAGES = /^\/(etcdserverpb|v3lockpb|v3electionpb|grpc\.health\.v1|synod\.consensus\.v1)\./;

/** Returns TLS settings for calls to consensus members. Calls to other services stay unencrypted, because only consensus members support TLS. */
export function consensusTls(material: TlsMaterial | undefined): ChannelTls | undefined {
  return material && { material, covers: (path) => PACKAGES.test(path) };
}
