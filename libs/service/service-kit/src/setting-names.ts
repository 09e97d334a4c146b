import { isNear } from '@synod/runtime';
import type { z } from 'zod';
import { UsageError } from './usage-error';

/** Alternative name for a setting, accepted for compatibility with another program such as etcd. */
export interface Alias {
  /** Name of the setting in camelCase. It determines the flag name: `listenClientUrls` becomes `--listen-client-urls`. */
  readonly name: string;
  /** Prefix of environment variables, such as `ETCD_`. */
  readonly variablePrefix: string;
}

/** Setting with additional names, such as the name that etcd uses, or with an effect on other settings. */
export interface AliasedSetting<S extends z.ZodType = z.ZodType> {
  readonly schema: S;
  readonly aliases: readonly Alias[];
  /** Whether the values of a repeated flag are joined with commas. By default, the last value is used. */
  readonly addsUp?: boolean;
  /** Derives defaults for other settings from this setting's value. `given` looks up the value supplied for another setting. */
  readonly implies?: (value: string, given: (setting: string) => unknown) => Readonly<Record<string, string>>;
}

/** Settings of a service, by name. Each setting is a zod schema that accepts text or a JSON value. `--help` shows the description of the schema. */
export type Settings = Readonly<Record<string, z.ZodType | AliasedSetting>>;

type SchemaOf<T> = T extends AliasedSetting<infer S> ? S : T;

/** Values of settings, as `loadConfig` returns them. */
export type Values<S extends Settings> = { [K in keyof S]: z.output<SchemaOf<S[K]>> };

/** All names under which one setting is accepted. The setting's own name comes first. */
export interface SettingNames {
  /** Name of the setting in the configuration that `loadConfig` returns. */
  readonly setting: string;
  readonly schema: z.ZodType;
  readonly aliases: readonly Alias[];
  readonly implies: AliasedSetting['implies'];
  readonly addsUp: boolean;
  readonly keys: readonly string[];
  readonly flags: readonly string[];
  readonly variables: readonly string[];
}

const OWN_PREFIX = 'SYNOD_';

export function namesOf(settings: Settings): SettingNames[] {
  return Object.entries(settings).map(([setting, given]) => {
    const {
      schema,
      aliases,
      implies,
      addsUp = false,
    }: AliasedSetting = 'aliases' in given ? given : { schema: given, aliases: [] };
    const names = [{ name: setting, variablePrefix: OWN_PREFIX }, ...aliases];
    return {
      setting,
      schema,
      aliases,
      implies,
      addsUp,
      keys: distinct(names.map(({ name }) => name)),
      flags: distinct(names.map(({ name }) => flagOf(name))),
      variables: names.map(({ name, variablePrefix }) => variableOf(name, variablePrefix)),
    };
  });
}

/** Returns the flags of all settings, such as `--peer-listen`. */
export function flagsOf(settings: Settings): ReadonlySet<string> {
  return new Set(namesOf(settings).flatMap(({ flags }) => flags));
}

/** Returns the unrecognized environment variables with the given prefix. They are probably typos. */
export function unknownVariables(
  settings: Settings,
  env: Readonly<Record<string, string | undefined>>,
  prefix: string,
): string[] {
  const known = new Set(namesOf(settings).flatMap(({ variables }) => variables));
  const unknown = Object.keys(env).filter((name) => name.startsWith(prefix) && env[name] !== '' && !known.has(name));
  // Other programs use the prefix too, as Kubernetes does for a service's ports. So only a slip of the pen is refused.
  for (const name of unknown) {
    const meant = [...known].find((each) => isNear(each.slice(prefix.length), name.slice(prefix.length)));
    if (meant !== undefined) throw new UsageError(`${name} is not a setting; did you mean ${meant}?`);
  }
  return unknown;
}

/** Returns the flag for a setting: `peerListen` becomes `--peer-listen`. */
export function flagOf(name: string): string {
  return `--${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

function variableOf(name: string, prefix: string): string {
  return `${prefix}${name.replaceAll(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase()}`;
}

function distinct(names: readonly string[]): string[] {
  return [...new Set(names)];
}
