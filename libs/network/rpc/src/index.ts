// Servers.
export { GrpcServer, type GrpcServerOptions, type ServiceOptions } from './grpc-server';
export type { Undecodable } from './server/served-method';
export type { Handler, ResponseWriter, ServiceHandlers } from './server/handlers';
export type { CallContext } from './server/call-context';
export { CallTask, patienceOf, runningLimitOf } from './server/call-task';
export type { Health } from './server/health';
export { listenAt } from './server/listen';
export { acceptedConnections, type Callers } from './accepted/accepted-connections';
export { Http1Exchange } from './http/http-exchange';
export { type HttpAccess, isOwnHost, restricted } from './http/http-access';
export { Pages, type PageAnswer, type PageHandler, type PageRequest } from './http/pages';
// Clients.
export { GrpcChannels } from './channels';
export type { TunnelOptions } from './tunnel/tunnel';
export { channelTls, type ChannelTls } from './tls/channel-tls';
export { listening } from './client/listening';
export { hostNames } from './host-names';
// Network transport between nodes.
export { grpcTransport, type GrpcTransportOptions } from './transport/grpc-transport';
// Common parts of both ends.
export type { GrpcEngine } from './server/server-engine';
export { TlsMaterial } from './tls/tls-material';
export type { NamedFile, TlsFiles } from './tls/tls-files';
export { clientTlsFiles, nodeTlsFiles } from './tls/certs-folder';
export { guardServer } from './tls/tls-server';
export { localAddress, loopbackHost } from './loopback';
export { bareHost, formatAddress, isLoopback, isWildcard, parseAddress, type Address } from './address';
export { addressOfEndpoint, formatUrl, parseEndpoint, type Endpoint } from './endpoint';
export { failureOf, StatusError, statusOf, type RequestFailure } from './error-table';
export { status } from '@grpc/grpc-js';
export type { RpcObserver } from './observer';
export { currentTraceId } from './trace';
// The account that runs a cluster without users.
export { OwnerSecret } from './owner/owner-secret';
export { ensureSecret, existingSecrets } from './owner/secret-file';
export { isProven, PROOF_HEADER, proveOwner } from './owner/proof';
export { drawChallenge, SealedStream } from './owner/sealed-stream';
