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
