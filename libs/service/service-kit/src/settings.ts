import * as z from 'zod';
import { type Endpoint, localAddress, parseAddress, parseEndpoint } from '@synod/rpc';
import { hostSetting } from './host-setting';

/** Returns the schema for an address setting: `host:port` or `[ipv6]:port`. */
export function addressSetting(description: string): z.ZodType<string> {
  return z
    .string({ error: 'an address is wanted, host:port or [ipv6]:port' })
    .superRefine((text, context) => {
      try {
        parseAddress(text);
      } catch {
        context.addIssue({ code: 'custom', message: 'is not an address; write host:port or [ipv6]:port' });
      }
    })
    .describe(description);
}

/** Returns the schema for a setting that holds one or more comma-separated addresses. */
export function addressesSetting(description: string): z.ZodType<string[]> {
  return z
    .union([z.string(), z.array(z.string())], { error: 'addresses are wanted, host:port,host:port,…' })
    .transform((given) => (typeof given === 'string' ? given.split(',').map((part) => part.trim()) : given))
    .superRefine((texts, context) => {
      const wrong = texts.find((text) => !addressSetting('').safeParse(text).success);
      if (wrong === undefined && texts.length > 0) return;
      context.addIssue({
        code: 'custom',
        message: `${JSON.stringify(wrong ?? '')} is not an address; write host:port,…`,
      });
    })
    .describe(description);
}

/** Returns the schema for a comma-separated list of endpoints. Each is `host:port`, `http://host:port` or `https://host:port`. */
export function endpointsSetting(description: string): z.ZodType<Endpoint[]> {
  return z
    .union([z.string(), z.array(z.string())], { error: 'host:port or http(s)://host:port are wanted, with commas' })
    .transform((given, context): Endpoint[] => {
      const texts = typeof given === 'string' ? given.split(',').map((part) => part.trim()) : given;
      try {
        return texts.map(parseEndpoint);
      } catch (error) {
        context.addIssue({ code: 'custom', message: (error as Error).message });
        return z.NEVER;
      }
    })
    .describe(description);
}

/** Accepted spellings of a boolean setting, including the short forms that Go programs accept. */
const SWITCH_WORDS = new Map([
  ...['true', 't', '1'].map((word) => [word, true] as const),
  ...['false', 'f', '0'].map((word) => [word, false] as const),
]);

/** Returns the schema for a boolean setting. A flag without a value turns the setting on. */
export function switchSetting(description: string, { default: fallback = false } = {}): z.ZodType<boolean> {
  const word = z.string().transform((text, context): boolean => {
    const value = SWITCH_WORDS.get(text.toLowerCase());
    if (value !== undefined) return value;
    context.addIssue({ code: 'custom', message: 'true or false' });
    return z.NEVER;
  });
  return z.union([z.boolean(), word], { error: 'true or false' }).default(fallback).describe(description);
}

/** Returns the schema for a setting that contains a file path. An empty string means no file. */
export function fileSetting(description: string): z.ZodType<string | undefined> {
  return z
    .string({ error: 'a file is wanted' })
    .transform((text) => (text === '' ? undefined : text))
    .optional()
    .describe(description);
}

/**
 * Returns the schema for a setting that Synod does not support. The schema accepts only values that turn the setting off.
 * @param reason error message for any other value
 */
export function unsupportedSetting(reason: string): z.ZodType<undefined> {
  return z
    .unknown()
    .refine((value) => value === undefined || ['', 'false', 'off', '*'].some((off) => off === value), { error: reason })
    .transform(() => undefined);
}

/** Returns the schema for an integer setting with a minimum and a maximum. */
export function countSetting(
  description: string,
  bounds: { min: number; max: number; default: number },
): z.ZodType<number> {
  return wholeNumber(bounds).default(bounds.default).describe(description);
}

const SIZE_UNITS: Readonly<Record<string, number>> = {
  B: 1,
  kB: 1e3,
  MB: 1e6,
  GB: 1e9,
  KiB: 2 ** 10,
  MiB: 2 ** 20,
  GiB: 2 ** 30,
};

/** Returns the schema for a size with a unit, whose default the service derives itself. The value is in bytes. */
export function derivedSizeSetting(description: string): z.ZodType<number | undefined> {
  const error = 'a size such as 512MiB or 4GB is wanted';
  const bytesOf = (text: string): number => {
    const [, count, unit = ''] = /^(\d+(?:\.\d+)?)(\w*B)$/.exec(text) ?? [];
    return Math.round(Number(count) * (SIZE_UNITS[unit] ?? NaN));
  };
  return z
    .string({ error })
    .transform(bytesOf)
    .refine(Number.isSafeInteger, { error })
    .optional()
    .describe(description);
}

/** Returns the schema for an integer setting whose default the service derives itself. */
export function derivedCountSetting(
  description: string,
  bounds: { min: number; max: number },
): z.ZodType<number | undefined> {
  return wholeNumber(bounds).optional().describe(description);
}

function wholeNumber(bounds: { min: number; max: number }): z.ZodType<number> {
  const message = `a whole number from ${bounds.min} to ${bounds.max} is wanted`;
  return z
    .union(
      [
        z.number(),
        z
          .string()
          .regex(/^-?\d+$/)
          .transform(Number),
      ],
      { error: message },
    )
    .pipe(z.number().int(message).min(bounds.min, message).max(bounds.max, message));
}

export function nodeIdSetting(): z.ZodType<string> {
  return z
    .string({ error: 'a name of 1 to 63 letters, digits, dots, hyphens or underscores is wanted' })
    .regex(NODE_ID, 'must be 1 to 63 letters, digits, dots, hyphens or underscores, beginning with a letter or digit')
    .describe('name of this node, the same at every start');
}

/** Pattern of valid node ids. */
export const NODE_ID = /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/;

export function dataDirSetting(): z.ZodType<string> {
  return z
    .string({ error: 'a folder is wanted' })
    .min(1, 'a folder is wanted')
    .describe('data folder; every node needs its own');
}

export function certsDirSetting(): z.ZodType<string | undefined> {
  // Empty text is an error, because an unset shell variable must not turn security off.
  return z
    .string({ error: 'a folder is wanted' })
    .min(1, 'a folder is wanted')
    .optional()
    .describe('folder from `synod certs create`; enables TLS on every port and identifies every caller');
}

export function insecureListenSetting(): z.ZodType<boolean> {
  return switchSetting('accept connections from other machines without TLS and users');
}

export const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const;

function logLevelSetting(): z.ZodType<(typeof LOG_LEVELS)[number]> {
  return z
    .enum(LOG_LEVELS, { error: `one of ${LOG_LEVELS.join(', ')}` })
    .default('info')
    .describe('lowest level of log lines to print');
}

/** Returns the settings that every service has, with the given default ports. */
export function commonSettings(ports: { readonly client: number; readonly peer?: number }) {
  return {
    nodeId: nodeIdSetting(),
    dataDir: dataDirSetting(),
    host: hostSetting(ports),
    listen: addressSetting('address at which clients are served').default(localAddress(ports.client)),
    advertise: addressSetting('address at which others reach this node, if not --listen').optional(),
    httpListen: addressSetting('address at which /metrics, /healthz and /readyz are served').optional(),
    certsDir: certsDirSetting(),
    insecureListen: insecureListenSetting(),
    logLevel: logLevelSetting(),
  };
}
