import { isIPv4 } from 'node:net';
import path from 'node:path';
import { resolvePlace } from '@synod/files';
import { type ClusterPlan, DEFAULT_PORT_BASE, fixedPorts, flagsOf, type HostPlace } from '@synod/launcher';
import { type Service, SERVICES } from '@synod/metadata';
import { flagOf, UsageError } from '@synod/service-kit';
import type { HostOptions } from './host-options';

/** Three members survive the loss of one machine. More members make writes slower. */
const DEFAULT_MEMBERS = 3;

/** Processes of one machine, and the folder for their data. */
export interface HostPlan extends ClusterPlan {
  readonly host: HostPlace;
  readonly folder: string;
  readonly backup: { readonly place: string; readonly keepMs: number | undefined } | undefined;
}

/**
 * Plans the processes of one machine. The n-th machine of `--hosts` runs `consensus-n`, `storage-shard-n`, and so on.
 * @param hostname name of this machine, used if `--host` is absent
 * @throws {UsageError} if settings are missing or contradict each other
 */
export function planHost(options: HostOptions, hostname: string, env = process.env): HostPlan {
  const { hosts, dataDir, certsDir, insecureListen = false, host: name = hostname } = options;
  if (hosts === undefined) throw new UsageError('--hosts is missing; list all machines, such as m1,m2,m3');
  if (dataDir === undefined) throw new UsageError('--data-dir is missing; see --help');
  if (certsDir === undefined && !insecureListen)
    throw new UsageError('--certs-dir is missing; see "synod certs create --hosts", or add --insecure-listen');
  if (certsDir !== undefined && insecureListen)
    throw new UsageError('--insecure-listen and --certs-dir exclude each other; keep one');
  const number = hosts.indexOf(name) + 1;
  if (number === 0) throw new UsageError(`${name} is not among ${hosts.join(', ')}; name this machine with --host`);
  const { members = Math.min(DEFAULT_MEMBERS, hosts.length) } = options;
  if (members > hosts.length) throw new UsageError(`--members ${members} exceeds the ${hosts.length} of --hosts`);
  if (number > members && options.services?.includes('consensus'))
    throw new UsageError(`only the first ${members} machines run consensus; raise --members, or change --services`);

  const portsOf = (service: Service) => fixedPorts(options.portBase ?? DEFAULT_PORT_BASE)(service, 0);
  const services = options.services ?? SERVICES.filter((service) => service !== 'consensus' || number <= members);
  const plan: HostPlan = {
    folder: dataDir,
    shards: options.shards,
    backup: backupOf(options),
    scratch: scratchOf(options, services, env),
    processes: services.map((service) => ({ service, id: `${service}-${number}`, ports: portsOf(service) })),
    ...(certsDir !== undefined && { security: { certsDir, jobFolders: [] } }),
    host: {
      name,
      // A name may have addresses of either family.
      bind: options.bind ?? (isIPv4(name) ? '0.0.0.0' : '::'),
      members: hosts
        .slice(0, members)
        .map((host, index) => ({ id: `consensus-${index + 1}`, host, ports: portsOf('consensus') })),
      storageNodes: hosts.length,
      moreFlags: (service) => moreFlags(options, service),
    },
  };
  refuseOverriddenKeys(plan, options);
  return plan;
}

/** Returns a place for scratch data if the plan has the cluster's only worker, and the operator has named no place. */
function scratchOf(options: HostOptions, services: readonly Service[], env: NodeJS.ProcessEnv): string | undefined {
  const { hosts = [], dataDir = '', sections } = options;
  const settings = sections.find(({ key }) => key === 'mapreduce-master')?.section ?? [];
  const isNamed = env.SYNOD_SCRATCH !== undefined || settings.some(({ key }) => key === 'scratch');
  const isAlone = hosts.length === 1 && services.includes('mapreduce-worker');
  return isAlone && !isNamed ? path.resolve(dataDir, 'scratch') : undefined;
}

function backupOf({ backup, backupKeep }: HostOptions): HostPlan['backup'] {
  if (backup === undefined) {
    if (backupKeep !== undefined) throw new UsageError('--backup-keep needs --backup');
    return undefined;
  }
  // The parser of the flag would repeat a wrong URL in its error, with any password in it.
  try {
    return { place: resolvePlace(backup), keepMs: backupKeep };
  } catch (error) {
    throw new UsageError(`--backup: ${(error as Error).message}`);
  }
}

function moreFlags({ config, insecureListen, join, zone }: HostOptions, service: Service): string[] {
  return [
    ...(config === undefined ? [] : ['--config', `${path.resolve(config)}#${service}`]),
    ...(insecureListen === true ? ['--insecure-listen'] : []),
    ...(zone === undefined || service.startsWith('mapreduce') ? [] : ['--zone', zone]),
    ...(join === true && service === 'consensus' ? ['--initial-cluster-state', 'existing'] : []),
  ];
}

/** Refuses a key in a service's section that would have no effect, because the service gets the same setting as a flag. */
function refuseOverriddenKeys(plan: HostPlan, { sections }: HostOptions): void {
  for (const process of plan.processes) {
    const flags = flagsOf(plan, process, '');
    const entries = sections.find(({ key }) => key === process.service)?.section ?? [];
    const overridden = entries.find(({ key }) => flags.includes(flagOf(key)));
    if (overridden !== undefined)
      throw new UsageError(`${overridden.place}: "synod host" sets ${overridden.key} itself; remove the line`);
  }
}
