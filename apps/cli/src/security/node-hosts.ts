import { isIPv6, SocketAddress } from 'node:net';
import { InvalidArgumentError } from 'commander';
import { checkHolder, CONSOLE, type Holder } from '@synod/certificates';
import { LOCAL_HOSTS } from '@synod/launcher';
import { SERVICES } from '@synod/metadata';
import { bareHost } from '@synod/rpc';

/** Placeholder for the node id in a host name. */
const NODE = '{node}';
/** Number of nodes per service when `--hosts` is a single pattern instead of a list. */
const NODES_OF_PATTERN = 3;

/**
 * Returns a machine's name or IP address, spelled as a certificate spells it.
 * @throws {InvalidArgumentError} if the text is neither
 */
export function machineOf(text: string): string {
  const host = bareHost(text.trim());
  try {
    if (host.startsWith('*')) throw new Error(`"${host}" is not one machine`);
    checkHolder({ ...CONSOLE, hosts: [host] });
  } catch (error) {
    throw new InvalidArgumentError((error as Error).message);
  }
  return isIPv6(host) ? new SocketAddress({ address: host, family: 'ipv6' }).address : host;
}

/**
 * Returns the machines of a list such as `m1,m2,m3`.
 * @throws {InvalidArgumentError} if a machine is invalid or listed twice
 */
export function machinesOf(text: string): string[] {
  const machines = text.split(',').map(machineOf);
  const twice = machines.find((machine, index) => machines.indexOf(machine) !== index);
  if (twice !== undefined) throw new InvalidArgumentError(`${twice} is listed twice`);
  return machines;
}

/** Returns the nodes of `--hosts`, and the machines that get a folder of their own. A pattern or a wildcard names no machine. */
export function layoutOf(text: string): { readonly nodes: Holder[]; readonly machines: string[] } {
  const nodes = nodesAt(text);
  return { nodes, machines: text.includes(NODE) || text.includes('*') ? [] : text.split(',').map(machineOf) };
}

/**
 * Returns the nodes for the option `--hosts`. The n-th host runs the nodes `consensus-n`, `storage-shard-n`, and so on. The console may
 * run on every host, and behind a forwarded port.
 * @throws {InvalidArgumentError} if a host is invalid
 */
export function nodesAt(text: string): Holder[] {
  const listed = text.split(',').map((host) => bareHost(host.trim()));
  const isPattern = listed.length === 1 && text.includes(NODE);
  const hosts = isPattern ? Array.from({ length: NODES_OF_PATTERN }, () => text) : listed;
  const nodes = SERVICES.flatMap((role) =>
    hosts.map((host, index): Holder => {
      const name = `${role}-${index + 1}`;
      return { kind: 'node', name, role, hosts: [host.replaceAll(NODE, name)] };
    }),
  );
  try {
    nodes.forEach(checkHolder);
  } catch (error) {
    throw new InvalidArgumentError((error as Error).message);
  }
  const consoleHosts = new Set([...hosts.map((host) => host.replaceAll(NODE, CONSOLE.name)), ...LOCAL_HOSTS]);
  return [...nodes, { ...CONSOLE, hosts: [...consoleHosts] }];
}
