import { setTimeout as sleep } from 'node:timers/promises';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { type ClusterReport, type Grouping, GROUPINGS, readAccounts, SORTS, type Window } from '@synod/accounts';
import { readStoreState } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import type { Client, NodeClient } from '@synod/sdk';
import { withNodeClient } from '../session';
import { show, viewCommand, type ViewOptions } from '../store/admin-api';
import { redraw } from '../terminal';
import { parseCount } from '../units';
import { topText } from './top-text';
import { type Choice, topView } from './top-view';

interface TopOptions extends ViewOptions, Choice {
  readonly once?: boolean;
  readonly slow?: boolean;
}

const DEFAULT_GROUPINGS: readonly Grouping[] = ['user', 'application', 'shape'];
const REFRESH_MS = 2_000;

const HELP = `
At a terminal, the screen is drawn again every two seconds. With the permission --operate you see
all users, and otherwise only your own calls. Values never appear.

Groups:
  application  name that a client has given itself; "synod cli" and the like are Synod's own
  prefix       first part of the keys of kv, up to a / or :; (others) if you may not read them
  data         collection, queue or prefix
  shape        operation, or query with a ? for each value; "using key" reads no index.
               "write" changes a record or a message; "commit" and "lock" belong to transactions

Columns, with their names in JSON:
  CPU        cpuMs, cpuShare              processor time at the nodes
  TIME       timeMs                       time from arrival to answer, added up
  CALLS      calls                        operations that the nodes have answered
  MEAN, MAX  latencyMsMean, latencyMsMax  time of one call, without the network
  EXAMINED   rowsExamined                 keys, records or index entries looked at
  RETURNED   rowsReturned                 rows in the answers; a count is one
  WRITTEN    writtenBytes                 keys, values and index entries, for one copy
  CONFLICTS  conflicts                    writes that lost a race, and waits for a lock
  REFUSED    refusals                     for overload, a full disk, a quota or a permission
             failures, slowCalls          calls with another error, and slow calls

CPU is for comparing rows. It is measured for queries, lists and watches, and estimated for gets and
writes. Background work is charged to nobody.

Calls count as the nodes see them. An update is a get and a write. Each page and each retry is a
call. A commit counts at each of its shards, and a list of keys at each node. A query in a writing
transaction appears as "list" and "get". Watches over plain gRPC and the dispatchers of queues
appear as "synod storage" or "synod coordinator".

A node keeps about 500 rows for each period, and folds the smallest into (others), which is null in
JSON. The minute advances in steps of ten seconds, and the hour in steps of five minutes;
"coveredMs" is the time covered. A node's figures begin anew when it restarts. Locks, coordination
keys, the functions of jobs, and errors that only a client or a coordinator sees do not appear.

--slow shows a sample: in one minute, a node logs at most 5 slow queries for one caller and shape,
30 for one user, and 60 in all.

A node logs "repeated conflicts" if a transaction still conflicts in about its fifth attempt. It
also does so if a caller meets ten conflicts on the same data within ten seconds, in at least a
tenth of those calls. The line appears at most once a minute for one caller and its data.

Examples:
  synod top --by user --last hour
  synod top --by application,collection --sort conflicts
  synod top --by shape --sort examined --limit 50 --json`;

export function topCommand(): Command {
  return viewCommand('top', 'Show who and what keeps the storage nodes busy.')
    .addOption(
      new Option('--by <groups>', `one or several of ${GROUPINGS.join(', ')}`)
        .argParser(parseGroupings)
        .default(DEFAULT_GROUPINGS, DEFAULT_GROUPINGS.join()),
    )
    .addOption(new Option('--sort <figure>', 'order of the rows').choices(Object.keys(SORTS)).default('cpu'))
    .addOption(new Option('--last <window>', 'time to cover').choices(['minute', 'hour']).default('minute'))
    .option('--limit <count>', 'number of rows; one more holds the others', parseCount, 15)
    .addOption(new Option('--slow', 'list the slow queries, newest first').conflicts(['by', 'sort']))
    .option('--once', 'print once, also at a terminal')
    .addHelpText('after', HELP)
    .action((options: TopOptions) =>
      withNodeClient(options, undefined, (nodes, client) =>
        top(options, () => readCluster(client, nodes, options.last)),
      ),
    );
}

async function top(options: TopOptions, read: () => Promise<ClusterReport>): Promise<void> {
  const { stdout } = process;
  const part = options.slow === true ? 'slow queries' : 'rows';
  const first = topView(await read(), options);
  if (!stdout.isTTY || options.once === true || options.json === true)
    return show(options, first, topText(first, part, stdout.isTTY ? stdout.columns : undefined));
  for (let text = topText(first, part, stdout.columns); ;) {
    redraw(stdout, text);
    await sleep(REFRESH_MS);
    try {
      text = topText(topView(await read(), options), part, stdout.columns);
    } catch (error) {
      // An operator watches this screen above all while the cluster has trouble.
      if (!(error instanceof SynodError) || (error.kind !== 'unavailable' && error.kind !== 'overloaded')) throw error;
      text = `${error.message}; trying again\n`;
    }
  }
}

/** @throws {SynodError} `unavailable` if no storage node answers, because an empty table would say that nobody works */
async function readCluster({ etcd }: Client, client: NodeClient, window: Window): Promise<ClusterReport> {
  const { nodes, running } = await readStoreState(etcd);
  const report = await readAccounts(client, running, window);
  if (report.missing.length === running.length)
    throw new SynodError('unavailable', `no storage node has answered: ${report.missing[0]?.reason ?? 'none runs'}`);
  const stopped = nodes
    .filter(({ nodeId, state }) => state !== 'removed' && !running.some((node) => node.nodeId === nodeId))
    .map(({ nodeId }) => ({ node: nodeId, reason: 'it does not run' }));
  return { ...report, missing: [...report.missing, ...stopped] };
}

function parseGroupings(text: string): Grouping[] {
  return text.split(',').map((name) => {
    const grouping = GROUPINGS.find((each) => each === name.trim());
    if (grouping === undefined) throw new InvalidArgumentError(`expected ${GROUPINGS.join(', ')}, joined by commas`);
    return grouping;
  });
}
