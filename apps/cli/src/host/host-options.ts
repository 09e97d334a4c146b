import { isIP } from 'node:net';
import path from 'node:path';
import { type Command, InvalidArgumentError } from 'commander';
import { DEFAULT_PORT_BASE } from '@synod/launcher';
import { DEFAULT_SHARDS, type InitialShards, type Service, SERVICES, ZONE_NAME, ZONE_WANTED } from '@synod/metadata';
import { bareHost } from '@synod/rpc';
import { type FileEntry, readConfigFile, UsageError } from '@synod/service-kit';
import { initialShards, portBase, SHARDS_HELP } from '../foreground';
import { machineOf, machinesOf } from '../security/node-hosts';
import { parseDuration } from '../units';

const MEMBERS_MAX = 7;

/** Settings of `synod host`, from its flags and its file. */
export interface HostOptions {
  readonly config?: string;
  readonly hosts?: readonly string[];
  readonly host?: string;
  readonly zone?: string;
  readonly dataDir?: string;
  readonly certsDir?: string;
  readonly insecureListen?: boolean;
  readonly services?: readonly Service[];
  readonly members?: number;
  readonly shards?: InitialShards;
  readonly join?: boolean;
  readonly bind?: string;
  readonly portBase?: number;
  readonly backup?: string;
  /** Milliseconds for which a moment stays restorable. */
  readonly backupKeep?: number;
  /** Sections of the file, each with the settings of one service. */
  readonly sections: readonly FileEntry[];
}

export function withHostOptions(command: Command): Command {
  return command
    .option('--hosts <hosts>', 'all machines, in the same order on each, such as m1,m2,m3', machinesOf)
    .option('--host <host>', 'this machine, as --hosts names it (default: its host name)', machineOf)
    .option('--zone <zone>', 'failure domain of this machine, such as a rack or a data centre', zone)
    .option('--data-dir <folder>', 'folder for the data of all services', folder)
    .option('--certs-dir <folder>', 'copy of the folder hosts/HOST that "synod certs" has written', folder)
    .option('--insecure-listen', 'run without TLS and users')
    .option('--services <services>', 'run only these services, a,b,… (default: all)', services)
    .option(
      '--members <count>',
      'number of machines, from the first, that run a consensus member (default: 3)',
      members,
    )
    .option('--shards <count>', `${SHARDS_HELP} (default: ${DEFAULT_SHARDS})`, initialShards)
    .option('--join', 'the members have changed since the first start; see "synod member"')
    .option(
      '--backup <place>',
      'shared folder or s3://BUCKET/FOLDER, in which one machine at a time keeps a backup current',
      backupPlace,
    )
    .option('--backup-keep <duration>', 'time for which a moment stays restorable (default: for ever)', parseDuration)
    .option('--bind <address>', 'IP address to listen on (default: all)', ipAddress)
    .option('--port-base <port>', `first port instead of ${DEFAULT_PORT_BASE}, the same on all machines`, portBase)
    .option('--config <file>', 'YAML or JSON file with these settings in camelCase, and a section for each service');
}

/**
 * Returns the settings of a parsed command. A flag takes precedence over the file.
 * @throws {UsageError} if the file is wrong; the message names the line
 */
export function readHostOptions(command: Command): HostOptions {
  const flags = command.opts<Omit<HostOptions, 'sections'>>();
  const entries = flags.config === undefined ? [] : readConfigFile(flags.config);
  const sections = entries.filter(({ key }) => SERVICES.some((service) => service === key));
  const scalar = sections.find(({ value }) => typeof value !== 'object' || Array.isArray(value));
  if (scalar !== undefined)
    throw new UsageError(`${scalar.place}: ${scalar.key} is a section; indent its settings on the lines below`);
  const settings = entries.filter((entry) => !sections.includes(entry));
  return { ...Object.fromEntries(settings.map((entry) => [entry.key, valueOf(command, entry)])), ...flags, sections };
}

function valueOf(command: Command, { key, value, place }: FileEntry): unknown {
  const option = command.options.find((each) => each.attributeName() === key && key !== 'config');
  if (option === undefined) {
    const advice = `see --help, or move it into the section of a service, such as "storage-shard:"`;
    throw new UsageError(`${place}: unknown key ${JSON.stringify(key)}; ${advice}`);
  }
  try {
    if (option.parseArg !== undefined) return option.parseArg(textOf(value), undefined);
    if (typeof value === 'boolean') return value;
    throw new InvalidArgumentError('expected true or false');
  } catch (error) {
    throw new UsageError(`${place}: ${key} ${JSON.stringify(value)}: ${(error as Error).message}`);
  }
}

/** Returns a value of the file as a flag would have it. */
function textOf(value: unknown): string {
  if (Array.isArray(value)) return value.map(textOf).join();
  if (typeof value === 'string' || typeof value === 'number') return String(value);
  throw new InvalidArgumentError('expected a text, a number or a list');
}

function zone(text: string): string {
  if (ZONE_NAME.test(text)) return text;
  throw new InvalidArgumentError(`expected ${ZONE_WANTED}`);
}

function folder(text: string): string {
  if (text === '') throw new InvalidArgumentError('expected a folder');
  return path.resolve(text);
}

function backupPlace(text: string): string {
  if (text === '') throw new InvalidArgumentError('expected a folder or s3://BUCKET/FOLDER');
  return text;
}

function services(text: string): Service[] {
  const names = text.split(',').map((name) => name.trim());
  if (names.every((name) => SERVICES.some((service) => service === name)))
    return SERVICES.filter((service) => names.includes(service));
  throw new InvalidArgumentError(`expected some of ${SERVICES.join(', ')}`);
}

function members(text: string): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= 1 && value <= MEMBERS_MAX) return value;
  throw new InvalidArgumentError(`expected a whole number from 1 to ${MEMBERS_MAX}`);
}

function ipAddress(text: string): string {
  if (isIP(bareHost(text)) !== 0) return bareHost(text);
  throw new InvalidArgumentError('expected an IP address without a port');
}
