import { type Command, Option } from 'commander';
import { readUsage, USAGE_DEADLINE_MS, USAGE_GROUPINGS } from '@synod/accounts';
import { readStoreState } from '@synod/metadata';
import { namespaceName, withNodeClient } from '../session';
import { show, viewCommand, type ViewOptions } from '../store/admin-api';
import { parseCount } from '../units';
import { usageText } from './usage-text';
import { type UsageChoice, usageView } from './usage-view';

const HELP = `
"data" is a collection, a queue or a prefix. A prefix is the first part of the keys of kv, up to a /
or :. With the permission --operate you see all sizes, but a prefix only if you may read it.
Otherwise you see only the data that you may read.

A size counts the keys and their newest values. A collection's size includes its indexes, and a
message takes one to four rows. Coordination keys and the files of jobs do not count.

Sizes come from samples. They are less exact in three cases:
  - Over nine tenths of the rows were just deleted or overwritten, as in a busy queue.
  - A few large values lie among thousands of small ones.
  - A shard has tens of thousands of names. The small ones then stand under (others), which is
    null in JSON. --namespace tells more of them apart.

Unique indexes are never listed as unused, because they also refuse duplicates. In JSON,
"unusedIndexes" is null while a storage node is down, and "missing" names the shards that gave no
answer.

Examples:
  synod usage --by namespace
  synod usage --by index --namespace shop --json`;

export function usageCommand(): Command {
  return viewCommand('usage', 'Show what takes the room in the store, and which indexes no query uses.')
    .addOption(new Option('--by <group>', 'kind of the rows').choices(USAGE_GROUPINGS).default('data'))
    .option('--namespace <name>', 'only the data of this namespace', namespaceName)
    .option('--limit <count>', 'number of rows; one more holds the others', parseCount, 20)
    .addHelpText('after', HELP)
    .action((options: ViewOptions & UsageChoice) =>
      withNodeClient(options, USAGE_DEADLINE_MS, async (nodes, { etcd }) => {
        const view = usageView(await readUsage(nodes, await readStoreState(etcd), options.namespace), options);
        show(options, view, usageText(view));
      }),
    );
}
