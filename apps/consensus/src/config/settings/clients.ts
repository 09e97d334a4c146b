import type { Endpoint } from '@synod/rpc';
import { countSetting, endpointsSetting, hostSetting, switchSetting } from '@synod/service-kit';
import * as z from 'zod';
import { localAddress } from '@synod/rpc';
import { defaultIf, durationSetting, etcd, namesSetting } from './schemas';

/** Highest possible value of `--max-request-bytes`. Larger requests could delay heartbeats. */
const REQUEST_BYTES_BOUND = 4 * 1024 * 1024;

const authToken = z
  .string({ error: 'simple, or jwt with its options, is wanted' })
  .regex(/^(simple|jwt(,[a-z-]+=[^,=]+)+)$/, 'simple, or jwt,sign-method=METHOD,pub-key=FILE,… is wanted')
  .default('simple')
  .describe('type of user tokens: simple, or jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE,ttl=5m');

const loopback = (port: number): Endpoint => ({ scheme: undefined, address: localAddress(port) });

/** Addresses of a member. */
export const ADDRESS_SETTINGS = {
  host: hostSetting({ client: 2379, peer: 2380 }),
  listen: etcd('listenClientUrls', endpointsSetting('addresses to listen on for clients').default([loopback(2379)])),
  advertise: etcd(
    'advertiseClientUrls',
    endpointsSetting('addresses that clients connect to; default: --listen').optional(),
  ),
  peerListen: etcd(
    'listenPeerUrls',
    endpointsSetting('address to listen on for other members').default([loopback(2380)]),
  ),
  peerAdvertise: etcd(
    'initialAdvertisePeerUrls',
    endpointsSetting('address that other members connect to; default: the one in --initial-cluster').optional(),
  ),
  httpListen: etcd(
    'listenMetricsUrls',
    defaultIf('', endpointsSetting('further addresses of /metrics, /version and the probes').optional()),
  ),
  listenClientHttpUrls: etcd(
    'listenClientHttpUrls',
    defaultIf(
      '',
      endpointsSetting('addresses for HTTP requests of clients; --listen then serves only gRPC').optional(),
    ),
  ),
};

/** Limits, logins and connections of clients. */
export const CLIENT_SETTINGS = {
  maxRequestBytes: etcd(
    'maxRequestBytes',
    countSetting('largest request of a client, in bytes', {
      min: 1_024,
      max: REQUEST_BYTES_BOUND,
      default: 1_536 * 1_024,
    }),
  ),
  maxTxnOps: etcd(
    'maxTxnOps',
    countSetting('maximum number of operations in a transaction', { min: 1, max: 65_536, default: 128 }),
  ),

  authToken: etcd('authToken', authToken),
  authTokenTtl: etcd(
    'authTokenTtl',
    defaultIf(
      '0',
      countSetting('seconds until an unused simple token expires', { min: 1, max: 2 ** 32, default: 300 }),
    ),
  ),
  bcryptCost: etcd(
    'bcryptCost',
    countSetting('base-2 logarithm of the rounds that hash a new password', { min: 4, max: 31, default: 10 }),
  ),
  maxConcurrentStreams: etcd(
    'maxConcurrentStreams',
    countSetting('streams that a client may open on one connection; at most 4096', {
      min: 0,
      max: 2 ** 32,
      default: 0,
    }),
  ),

  watchProgressNotifyInterval: etcd(
    ['watchProgressNotifyInterval', 'experimentalWatchProgressNotifyInterval'],
    durationSetting('time between progress notifications of a quiet watch, at least 100ms; default: 10m'),
  ),
  grpcKeepaliveInterval: etcd(
    'grpcKeepaliveInterval',
    durationSetting('silence of a client before it gets a ping, at least 1s; 0: no pings; default: 2.5s'),
  ),
  grpcKeepaliveTimeout: etcd(
    'grpcKeepaliveTimeout',
    durationSetting('time that a client has to answer a ping, at least 1s; 0: no pings; default: 5s'),
  ),

  enableGrpcGateway: etcd('enableGrpcGateway', switchSetting('serve the JSON gateway', { default: true })),
  hostWhitelist: etcd('hostWhitelist', namesSetting('further host names for HTTP requests without TLS; *: all')),
  cors: etcd('cors', namesSetting('web sites whose pages may use the JSON gateway; *: all; default: none')),
};
