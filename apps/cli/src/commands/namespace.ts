import { SynodError } from '@synod/runtime';
import { checkDroppable, dropNamespace, listNamespaces } from '@synod/sdk';
import { Command } from 'commander';
import { dropStored } from '../collections/drop';
import { confirm } from '../confirmation';
import { type EndpointOptions, namespaceName, withClient, withEndpoints } from '../session';
import { SYNOD } from '../terminal';
import { countText } from '../units';
import { addQuotaCommand } from '../usage/quota';

export function namespaceCommand(): Command {
  const namespace = new Command('namespace').description(
    'List, limit and drop the namespaces that share this cluster.',
  );
  withEndpoints(namespace.command('list'))
    .description('Print the namespaces that hold anything.')
    .option('--json', 'one JSON object for each namespace')
    .action(list);
  addQuotaCommand(namespace);
  withEndpoints(namespace.command('drop'))
    .description('Delete the keys, collections, queues, schedules and locks of a namespace.')
    .argument('<name>', 'name of the namespace', namespaceName)
    .option('--yes', 'do not ask')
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
