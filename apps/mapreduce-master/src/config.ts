import { homedir, tmpdir } from 'node:os';
import * as z from 'zod';
import { resolveOutput } from '@synod/engine';
import { resolvePlace } from '@synod/files';
import { credentialsSetting } from '@synod/metadata';
import {
  addressesSetting,
  commonSettings,
  type ConfigSources,
  consensusTlsSettings,
  countSetting,
  defaultHttpAddress,
  loadConfig,
  readSecurity,
  switchSetting,
  UsageError,
} from '@synod/service-kit';

const SETTINGS = {
  ...commonSettings({ client: 2800 }),
  consensus: addressesSetting(
    'members of the coordination service; without it, file jobs for workers that name this master',
  ).optional(),
  consensusCredentials: credentialsSetting(),
  ...consensusTlsSettings(),
  jobFolders: z
    .union([z.string(), z.array(z.string())], { error: 'folders are wanted, with commas' })
    .transform((given) => (typeof given === 'string' ? given.split(',') : given).filter((folder) => folder !== ''))
    .optional()
    .describe('folders and s3:// buckets for the input and output of jobs; {user} stands for the submitter'),
  codeFromUsers: switchSetting(
    "take code from all users with --jobs, not only from root; it can read what the workers' account can",
  ),
  dropSealedJobs: switchSetting(
    'give up the unfinished jobs of a lost secret, which otherwise keep all jobs from running',
  ),
  scratch: z
    .string({ error: 'a folder or an s3:// URL is wanted' })
    .optional()
    .describe('folder or s3:// URL for the rows between the stages of pipelines; all masters and workers share it'),
  sessionTimeoutMs: countSetting('a worker that is not heard for so long is given up', {
    min: 1_000,
    max: 600_000,
    // A busy worker may be silent for a while, so the timeout is long. If a worker dies, its connection breaks, and the master does not
    // wait for the timeout.
    default: 5_000,
  }),
};

export type Config = ReturnType<typeof readConfig>;

/**
 * Reads the settings of a MapReduce master.
 * @throws {UsageError} if a setting is invalid; the message names the setting
 */
export function readConfig(sources: ConfigSources) {
  const config = loadConfig('mapreduce-master', 'schedules MapReduce jobs', SETTINGS, sources);
  if (config.certsDir !== undefined && config.consensus === undefined) {
    throw new UsageError('--certs-dir needs --consensus, because the coordination service holds the users');
  }
  try {
    for (const folder of config.jobFolders ?? []) resolvePlace(folder);
  } catch (error) {
    throw new UsageError(`--job-folders: ${(error as Error).message}`);
  }
  return {
    ...config,
    ...readSecurity('mapreduce-master', config),
    jobFolders:
      config.jobFolders ??
      (config.certsDir === undefined ? [...new Set([process.cwd(), homedir(), tmpdir(), '/tmp'])] : []),
    scratch: scratchOf(config.scratch),
    httpListen: config.httpListen ?? defaultHttpAddress(config.listen),
  };
}

function scratchOf(given: string | undefined): string | undefined {
  try {
    return given === undefined || given === '' ? undefined : resolveOutput(given);
  } catch (error) {
    throw new UsageError(`--scratch: ${(error as Error).message}`);
  }
}
