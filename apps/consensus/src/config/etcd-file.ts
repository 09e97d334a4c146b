import { readFileSync } from 'node:fs';
import { UsageError } from '@synod/service-kit';
import { parse } from 'yaml';

/** Maps each section of etcd's configuration file to the prefix of the equivalent command-line flags. */
const SECTIONS: Readonly<Record<string, string>> = {
  'client-transport-security': '',
  'peer-transport-security': 'peer-',
};

/**
 * Reads an etcd YAML configuration file.
 * @param known valid flag names, such as `--data-dir`
 * @returns the settings as command-line arguments, plus any unrecognized keys
 * @throws {UsageError} if the file cannot be read
 */
export function readEtcdFile(path: string, known: ReadonlySet<string>): { argv: string[]; unknownKeys: string[] } {
  let content: unknown;
  try {
    content = parse(readFileSync(path, 'utf8'));
  } catch (error) {
    throw new UsageError(`the configuration file ${path} cannot be read: ${(error as Error).message}`);
  }
  if (content !== null && !isObject(content))
    throw new UsageError(`the configuration file ${path} contains no settings`);
  const found = Object.entries(content ?? {}).flatMap(([key, value]) => {
    const prefix = SECTIONS[key];
    if (prefix === undefined) return [[key, `--${key}`, value] as const];
    return Object.entries(isObject(value) ? value : {}).map(
      ([name, each]) => [`${key}.${name}`, `--${prefix}${name}`, each] as const,
    );
  });
  const given = found.filter(([, , value]) => value !== null && value !== undefined && value !== '');
  return {
    argv: given.filter(([, flag]) => known.has(flag)).map(([, flag, value]) => `${flag}=${String(value)}`),
    unknownKeys: given.filter(([, flag]) => !known.has(flag)).map(([key]) => key),
  };
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
