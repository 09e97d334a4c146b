import { credentialsSetting, WEIGHT_RANGE, zoneSetting } from '@synod/metadata';
import {
  addressesSetting,
  addressSetting,
  commonSettings,
  type ConfigSources,
  consensusTlsSettings,
  countSetting,
  derivedSizeSetting,
  loadConfig,
  readSecurity,
  storeCacheBytes,
} from '@synod/service-kit';
import * as z from 'zod';
import { localAddress } from '@synod/rpc';

const WEIGHT_WANTED = `a number from ${WEIGHT_RANGE.min} to ${WEIGHT_RANGE.max} is wanted`;
import { CHECK_PERIOD_US } from '../maintenance/consistency/consistency-checks';

const settings = {
  ...commonSettings({ client: 2500, peer: 2600 }),
  consensus: addressesSetting('members of the coordination service, host:port,…'),
  consensusCredentials: credentialsSetting(),
  ...consensusTlsSettings(),
  peerListen: addressSetting('where the other storage nodes are served').default(localAddress(2600)),
  peerAdvertise: addressSetting('what the other storage nodes dial; --peer-listen if absent').optional(),
  zone: zoneSetting('failure domain, such as a rack; the replicas of a shard go to different zones'),
  weight: z.coerce
    .number({ error: WEIGHT_WANTED })
    .min(WEIGHT_RANGE.min, WEIGHT_WANTED)
    .max(WEIGHT_RANGE.max, WEIGHT_WANTED)
    .default(1)
    .describe('capacity relative to the other storage nodes; twice the weight gets twice the replicas'),
  cacheSize: derivedSizeSetting('memory for data that is read often, such as 512MiB; follows the machine if absent'),
  diskReserveBytes: countSetting('bytes to keep free on the disk of --data-dir; below it puts are rejected', {
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
    // The reserve must hold the tables of running compactions, and the writes that arrive before all leaders have noticed the shortage.
    default: 2 ** 30,
  }),
  stateCheckSeconds: countSetting('seconds between two scrubs of the store, and two comparisons of the replicas', {
    min: 1,
    max: 7 * 24 * 3_600,
    default: CHECK_PERIOD_US / 1_000_000,
  }),
};

/**
 * Reads the settings of a storage node from flags, environment variables and the configuration file.
 * @throws {UsageError} if a setting is invalid; the message names the setting
 */
export function readConfig(sources: ConfigSources) {
  const config = loadConfig('storage-shard', 'serves the shards placed on it', settings, sources);
  return {
    ...config,
    ...readSecurity('storage-shard', config),
    cacheBytes: config.cacheSize ?? storeCacheBytes('storage-shard', sources.env),
    checkPeriodUs: config.stateCheckSeconds * 1_000_000,
    advertise: config.advertise ?? config.listen,
    peerAdvertise: config.peerAdvertise ?? config.peerListen,
  };
}
