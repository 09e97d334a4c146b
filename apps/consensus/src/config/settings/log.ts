import { LOG_LEVELS, switchSetting } from '@synod/service-kit';
import * as z from 'zod';
import { defaultIf, etcd } from './schemas';

/** Log level. `dpanic`, `panic` and `fatal` are levels of etcd; they are treated as `error`. */
const logLevel = z
  .enum([...LOG_LEVELS, 'dpanic', 'panic', 'fatal'], { error: `one of ${LOG_LEVELS.join(', ')}` })
  .transform((level) => LOG_LEVELS.find((known) => known === level) ?? 'error')
  .default('info')
  .describe('lowest level to log');

/** Comma-separated list of log destinations. */
const logOutputs = z
  .string({ error: 'default, stderr, stdout or files are wanted' })
  .min(1, 'default, stderr, stdout or files are wanted')
  .default('default')
  .transform((text) => text.split(','))
  .describe('where to log: default, stderr, stdout or files, with commas');

/** Level, format and destinations of a member's log. */
export const LOG_SETTINGS = {
  logLevel: etcd('logLevel', logLevel),
  debug: etcd('debug', switchSetting('the same as --log-level debug')),
  logger: etcd(
    'logger',
    z
      .enum(['json', 'zap', 'capnslog'], { error: 'json, zap or capnslog' })
      .default('json')
      .describe('format of the log: json, or a format of etcd, zap or capnslog'),
  ),
  logFormat: etcd(
    'logFormat',
    defaultIf(
      '',
      z
        .enum(['json', 'console'], { error: 'json or console' })
        .describe("encoding of the log: json, or etcd's console format with tabs; default: as --logger")
        .optional(),
    ),
  ),
  logOutputs: etcd(['logOutputs', 'logOutput'], logOutputs),
};
