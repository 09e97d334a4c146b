import { type ConfigSources, readConfigFile } from '@synod/service-kit';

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
export function readEtcdFile(
  path: string,
  known: ReadonlySet<string>,
): { sources: ConfigSources; unknownKeys: string[] } {
  const found = readConfigFile(path).flatMap((entry) => {
    const prefix = SECTIONS[entry.key];
    if (prefix === undefined) return [{ ...entry, flag: `--${entry.key}` }];
    return entry.section.map((each) => ({ ...each, key: `${entry.key}.${each.key}`, flag: `--${prefix}${each.key}` }));
  });
  const given = found.filter(({ value }) => value !== null && value !== '');
  return {
    sources: {
      argv: given.filter(({ flag }) => known.has(flag)).map(({ flag, value }) => `${flag}=${String(value)}`),
      env: {},
      origins: new Map(given.map(({ flag, key, place }) => [flag, `${place}: ${key}`])),
    },
    unknownKeys: given.filter(({ flag }) => !known.has(flag)).map(({ key, place }) => `"${key}" in ${place}`),
  };
}
