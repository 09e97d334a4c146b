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
