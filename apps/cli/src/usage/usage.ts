import { type Command, Option } from 'commander';
import { readUsage, USAGE_DEADLINE_MS, USAGE_GROUPINGS } from '@synod/accounts';
import { readStoreState } from '@synod/metadata';
import { namespaceName, withNodeClient } from '../session';
import { show, viewCommand, type ViewOptions } from '../store/admin-api';
import { parseCount } from '../units';
import { usageText } from './usage-text';
import { type UsageChoice, usageView } from './usage-view';

export function usageCommand(): Command {
  return viewCommand('usage', 'Show what takes the room in the store, and which indexes no query uses.')
    .addOption(new Option('--by <group>', 'kind of the rows').choices(USAGE_GROUPINGS).default('data'))
    .option('--namespace <name>', 'only the data of this namespace', namespaceName)
    .option('--limit <count>', 'number of rows; one more holds the others', parseCount, 20)
    .action((options: ViewOptions & UsageChoice) =>
      withNodeClient(options, USAGE_DEADLINE_MS, async (nodes, { etcd }) => {
        const view = usageView(await readUsage(nodes, await readStoreState(etcd), options.namespace), options);
        show(options, view, usageText(view));
      }),
    );
}
