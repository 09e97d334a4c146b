import { availableParallelism } from 'node:os';
import * as z from 'zod';
import { PASSED_VARIABLES } from '@synod/engine';
import { credentialsSetting } from '@synod/metadata';
import {
  addressesSetting,
  commonSettings,
  type ConfigSources,
  consensusTlsSettings,
  countSetting,
  defaultHttpAddress,
  derivedCountSetting,
  loadConfig,
  nodeMemoryMb,
  readSecurity,
  UsageError,
} from '@synod/service-kit';
import { FULL_SIZE, poolSize } from './pool/pool-size';

const SETTINGS = {
  ...commonSettings({ client: 2900 }),
  consensus: addressesSetting('members of the coordination service').optional(),
  consensusCredentials: credentialsSetting(),
  ...consensusTlsSettings(),
  masters: addressesSetting('masters to work for; those that are registered with the cluster if absent').optional(),
  slots: derivedCountSetting(
    `tasks at once, each in a process of its own (default ${FULL_SIZE.slots}; 1 on a small machine)`,
    {
      min: 1,
      max: 256,
    },
  ),
  executorHeapMb: derivedCountSetting(
    `JavaScript heap of an executor (default ${FULL_SIZE.executorHeapMb}; less on a small machine)`,
    { min: 64, max: 65_536 },
  ),
  passEnv: z
    .union([z.string(), z.array(z.string())], { error: 'names of variables are wanted, NAME,NAME,…' })
    .transform((given) => (typeof given === 'string' ? given.split(',').map((name) => name.trim()) : given))
    .refine(
      (names) => names.every((name) => /^([A-Za-z_]\w*)?$/.test(name)),
      'write only the names of variables, NAME,NAME,…',
    )
    .transform((names) => names.flatMap((name) => (name === 'default' ? PASSED_VARIABLES : [name])))
    .prefault('default')
    .describe(
      'environment variables that jobs see; "default" stands for TZ, NODE_EXTRA_CA_CERTS and the proxy settings',
    ),
  noProgressMs: countSetting('an attempt that shows no progress for so long is killed', {
    min: 1_000,
    max: 86_400_000,
    default: 60_000,
  }),
};

export type Config = ReturnType<typeof readConfig>;

/**
 * Reads the settings of a MapReduce worker.
 * @throws {UsageError} if a setting is invalid; the message names the setting
 */
export function readConfig(sources: ConfigSources) {
  const config = loadConfig(
    'mapreduce-worker',
    'runs map and reduce tasks and serves their outputs',
    SETTINGS,
    sources,
  );
  if (config.consensus === undefined && config.masters === undefined) {
    throw new UsageError('--consensus is missing (or SYNOD_CONSENSUS); see --help');
  }
  return {
    ...config,
    ...readSecurity('mapreduce-worker', config),
    ...poolSize({ memoryMb: nodeMemoryMb('mapreduce-worker', sources.env), cores: availableParallelism() }, config),
    httpListen: config.httpListen ?? defaultHttpAddress(config.listen),
  };
}
