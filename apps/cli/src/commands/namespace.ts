import { SynodError } from '@synod/runtime';
import { checkDroppable, dropNamespace, listNamespaces } from '@synod/sdk';
import { Command } from 'commander';
import { dropStored } from '../collections/drop';
import { confirm } from '../confirmation';
import { type EndpointOptions, namespaceName, withClient, withEndpoints } from '../session';
import { SYNOD } from '../terminal';
import { countText } from '../units';
import { addQuotaCommand } from '../usage/quota';

const HELP = `
Examples:
  synod namespace list
  synod namespace quota staging --size 10GiB
  synod namespace drop staging --yes`;
const DROP_HELP = `
Until the namespace is empty, its new jobs and all writes but deletions fail. After an interruption they keep failing,
so run the command again. Afterwards, the next write begins the namespace anew. The time of a drop grows with the number
of collections and coordination keys, but not with that of records, keys or messages. The request ids of plain gRPC
are not deleted, and last for their hour.

The command refuses, and deletes nothing, in these cases:
  - A job of any user runs in the namespace, or writes into it.
  - No MapReduce master answers. If the cluster has no unfinished job, the role root needs no master, and neither
    does a cluster without users.
  - The user lacks permission for some of the namespace's keys or collections.
  - An upgrade is not finalized.`;

export function namespaceCommand(): Command {
  const namespace = new Command('namespace')
    .description('List, limit and drop the namespaces that share this cluster.')
    .addHelpText('after', HELP);
  withEndpoints(namespace.command('list'))
    .description('Print the namespaces that hold anything. A user with collections in some namespaces sees only those.')
    .option('--json', 'one JSON object for each namespace')
    .action(list);
  addQuotaCommand(namespace);
  withEndpoints(namespace.command('drop'))
    .description('Delete the keys, collections, queues, schedules and locks of a namespace.')
    .argument('<name>', 'name of the namespace', namespaceName)
    .option('--yes', 'do not ask')
    .addHelpText('after', DROP_HELP)
    .action(drop);
  return namespace;
}

async function list(options: EndpointOptions & { readonly json?: boolean }): Promise<void> {
  const names = await withClient(options, (client) => listNamespaces(client));
  if (names.length === 0 && options.json !== true) process.stderr.write('There are no namespaces.\n');
  for (const name of names) process.stdout.write(`${options.json === true ? JSON.stringify({ name }) : name}\n`);
}

function drop(name: string, options: EndpointOptions & { readonly yes?: boolean }): Promise<void> {
  return withClient({ ...options, namespace: name }, async (synod) => {
    if (options.yes !== true) {
      await checkDroppable(synod);
      await confirm(`Drop the namespace ${name} with all its data?`, 'nothing was dropped');
    }
    const { collections, hadKeys, coordinationKeys, wasFenced } = await dropNamespace(synod, (collection) =>
      dropStored(synod, collection),
    );
    if (collections + coordinationKeys === 0 && !hadKeys && !wasFenced)
      throw new SynodError('not-found', `the namespace ${name} holds nothing; see "${SYNOD} namespace list"`);
    const counts = [
      countText(collections, 'collection'),
      hadKeys ? 'all keys' : 'no keys',
      countText(coordinationKeys, 'coordination key'),
    ];
    process.stdout.write(`Dropped the namespace ${name}: ${counts.join(', ')}.\n`);
  });
}
