import { Command } from 'commander';
import type { ClusterStatus } from '@synod/client';
import { SERVICES } from '@synod/metadata';
import { table } from '../format';
import { withClient, withEndpoints, type EndpointOptions } from '../session';
import { colorsOf, type TextStream } from '../terminal';

export function statusCommand(): Command {
  return withEndpoints(new Command('status'))
    .description('Show the nodes, and whether every shard has a leader.')
    .option('--json', 'one JSON object')
    .action((options: EndpointOptions & { readonly json?: boolean }) => status(options));
}

async function status(options: EndpointOptions & { readonly json?: boolean }): Promise<void> {
  const found = await withClient(options, (client) => client.status());
  const { cluster, nodes, shards } = found;
  const led = shards.filter(({ leader }) => leader !== undefined).length;
  if (options.json === true) {
    process.stdout.write(`${JSON.stringify({ cluster, nodes, shards: { count: shards.length, led } })}\n`);
  } else process.stdout.write(statusText(found, process.stdout));
}

/** Formats the cluster status as a summary and a table of nodes, sorted by service. */
export function statusText({ cluster, nodes, shards }: ClusterStatus, stream: TextStream): string {
  const { bold, green, red } = colorsOf(stream);
  const led = shards.filter(({ leader }) => leader !== undefined).length;
  const summary = `${led} of ${shards.length} shards have a leader`;
  const running = [...nodes].sort(
    (a, b) =>
      SERVICES.indexOf(a.service) - SERVICES.indexOf(b.service) ||
      a.nodeId.localeCompare(b.nodeId, 'en', { numeric: true }),
  );
  const rows = running.map(({ service, nodeId, address }) => [
    service,
    nodeId,
    address,
    service === 'storage-shard' ? `leads ${shards.filter(({ leader }) => leader === nodeId).length} shards` : '',
  ]);
  // A node that has stopped is no longer registered, but the store still places replicas on it.
  const registered = new Set(nodes.map(({ nodeId }) => nodeId));
  const missing = new Set(shards.flatMap(({ replicas }) => replicas).filter((nodeId) => !registered.has(nodeId)));
  for (const nodeId of [...missing].sort()) {
    const replicas = shards.filter((shard) => shard.replicas.includes(nodeId)).length;
    rows.push(['storage-shard', nodeId, red('not running'), `holds replicas of ${replicas} shards`]);
  }
  return [
    `cluster ${cluster.clusterId}: ${(led === shards.length ? green : red)(summary)}\n`,
    table([['service', 'node', 'address', ''].map(bold), ...rows]),
  ].join('\n');
}
