// Servers.
export { GrpcServer, type GrpcServerOptions, type ServiceOptions } from './grpc-server';
export type { Undecodable } from './served-method';
export type { Handler, ResponseWriter, ServiceHandlers } from './handlers';
export type { CallContext } from './call-context';
export type { Health } from './health';
export { Http1Exchange } from './http-exchange';
export type { HttpAccess } from './http-access';
export { Pages, type PageAnswer, type PageHandler, type PageRequest } from './pages';
// Clients.
export { GrpcChannels } from './channels';
export { channelTls, type ChannelTls } from './tls/channel-tls';
export { listening } from './listening';
// Network transport between nodes.
export { grpcTransport, type GrpcTransportOptions } from './grpc-transport';
// Common parts of both ends.
export { GRPC_ENGINES, type GrpcEngine } from './server-engine';
export { TlsMaterial } from './tls/tls-material';
export type { NamedFile, TlsFiles } from './tls/tls-files';
export { clientTlsFiles, nodeTlsFiles } from './tls/certs-folder';
export { guardServer } from './tls/tls-server';
export { formatAddress, isLoopback, isWildcard, parseAddress, type Address } from './address';
export { formatUrl, parseEndpoint, type Endpoint } from './endpoint';
export { failureOf, StatusError, statusOf, type RequestFailure } from './error-table';
export { status } from '@grpc/grpc-js';
export type { RpcObserver } from './observer';
export { currentTraceId } from './trace';
