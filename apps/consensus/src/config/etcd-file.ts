import { type ConfigSources, readConfigFile, UsageError } from '@synod/service-kit';

/** Maps each section of etcd's configuration file to the prefix of the equivalent command-line flags. */
const SECTIONS: Readonly<Record<string, string>> = {
  'client-transport-security': '',
  'peer-transport-security': 'peer-',
  'socket-options': 'socket-',
  'discovery-config': 'discovery-',
};

/** Maps each key whose flag has another name to that flag. */
const RENAMED = new Map(
  Object.entries({
    'client-transport-security.allowed-cn': '--client-cert-allowed-cn',
    'client-transport-security.allowed-hostname': '--client-cert-allowed-hostname',
    'peer-transport-security.allowed-cn': '--peer-cert-allowed-cn',
    'peer-transport-security.allowed-hostname': '--peer-cert-allowed-hostname',
    'snapshot-catch-up-entries': '--snapshot-catchup-entries',
    'experimental-snapshot-catch-up-entries': '--experimental-snapshot-catchup-entries',
  }),
);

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
    const prefix = Object.hasOwn(SECTIONS, entry.key) ? SECTIONS[entry.key] : undefined;
    if (prefix === undefined) return [{ ...entry, flag: `--${entry.key}` }];
    return entry.section.map((each) => ({ ...each, key: `${entry.key}.${each.key}`, flag: `--${prefix}${each.key}` }));
  });
  const given = found
    .filter(({ value }) => value !== null && value !== '')
    .map((entry) => ({ ...entry, flag: RENAMED.get(entry.key) ?? entry.flag }));
  // A list becomes one text with commas. The name "a,b" would then admit the names "a" and "b".
  const ambiguous = given.find(
    ({ key, value }) => RENAMED.has(key) && Array.isArray(value) && value.some((item) => String(item).includes(',')),
  );
  if (ambiguous !== undefined)
    throw new UsageError(`${ambiguous.place}: ${ambiguous.key}: a name cannot contain a comma`);
  return {
    sources: {
      argv: given.filter(({ flag }) => known.has(flag)).map(({ flag, value }) => `${flag}=${String(value)}`),
      env: {},
      origins: new Map(given.map(({ flag, key, place }) => [flag, `${place}: ${key}`])),
    },
    unknownKeys: given.filter(({ flag }) => !known.has(flag)).map(({ key, place }) => `"${key}" in ${place}`),
  };
}
