import type { AliasedSetting } from '@synod/service-kit';
import * as z from 'zod';
import { durationUs } from '../../leader/retention';

/** Adds etcd's flag names and `ETCD_` environment variables as aliases for a setting. */
export function etcd<S extends z.ZodType>(names: string | readonly string[], schema: S): AliasedSetting<S> {
  return { schema, aliases: [names].flat().map((name) => ({ name, variablePrefix: 'ETCD_' })) };
}

/**
 * Wraps a setting's schema so that the value `unset` counts as "not set" and the default applies. Some etcd flags work this way.
 * @param unset the value that selects the default: an empty string or 0
 */
export function defaultIf<S extends z.ZodType>(unset: '' | '0', schema: S) {
  const withoutUnset = (value: unknown): unknown => (String(value) === unset ? undefined : value);
  const { description = '' } = schema instanceof z.ZodOptional ? (schema.unwrap() as z.ZodType) : schema;
  return z.preprocess(withoutUnset, schema).describe(description);
}

/**
 * Returns a schema that parses a Go duration, such as `5m`, into microseconds. Bare numbers are nanoseconds, as in etcd's configuration
 * files.
 */
export function durationSetting(description: string) {
  return z
    .string({ error: 'a duration such as 5m is wanted' })
    .regex(/^(\d+|(\d+(\.\d+)?(ns|us|µs|ms|s|m|h))+)$/, 'a duration such as 5m is wanted')
    .transform((text) => durationUs(/^\d+$/.test(text) ? `${text}ns` : text))
    .optional()
    .describe(description);
}

/** Returns the schema of a setting whose value is a comma-separated set of names. */
export function namesSetting(description: string) {
  return z
    .string({ error: 'names are wanted' })
    .optional()
    .transform((text) => (text ? new Set(text.split(',').map((name) => name.trim())) : undefined))
    .describe(description);
}
