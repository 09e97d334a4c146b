import { formatUrl } from '@synod/rpc';
import { systemClock, systemRandom } from '@synod/runtime';
import { JwtTokens } from '../auth/jwt-tokens';
import { SimpleTokens } from '../auth/simple-tokens';
import type { ConsensusNodeOptions } from '../node-options';
import type { ConsensusConfig } from './config';

/** Derives the options of a consensus node from its configuration. */
export function nodeSettings(config: ConsensusConfig) {
  const { clients, peers, http, authToken, leases } = config;
  return {
    nodeId: config.nodeId,
    initialMembers: config.initialMembers,
    joins: config.joins,
    token: config.initialClusterToken,
    peerScheme: peers.advertised[0]?.scheme ?? 'http',
    advertised: {
      address: clients.advertised[0]?.address ?? '',
      zone: config.zone,
      clientUrls: clients.advertised.map(formatUrl),
      ...(http[0] === undefined ? {} : { httpAddress: http[0].address }),
    },
    oracleLease: config.oracleLease,
    times: config.times,
    limits: config.limits,
    watchProgressUs: config.watchProgressUs,
    logLimits: config.logLimits,
    strictReconfigCheck: config.strictReconfigCheck,
    certificatesName: config.clientCertAuth,
    ...(leases === undefined ? {} : { leases }),
    tokens: (clusterId, majority) =>
      authToken.kind === 'jwt'
        ? new JwtTokens(authToken, majority, config.certsDir === undefined ? undefined : clusterId)
        : new SimpleTokens({ clock: systemClock, random: systemRandom }, config.simpleTokenTtlUs),
  } satisfies Partial<ConsensusNodeOptions>;
}
