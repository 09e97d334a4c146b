import { abandonRestore, storedDefinition } from '@synod/backup';
import { Namespace } from '@synod/messages';
import { checkName, Layout } from '@synod/records';
import { type Client, SynodError } from '@synod/sdk';
import { UsageError } from '@synod/service-kit';
import { confirm } from '../confirmation';
import { type EndpointOptions, withClient } from '../session';

interface DropOptions extends EndpointOptions {
  readonly yes?: boolean;
}

const REFUSAL = 'nothing was dropped';

export function dropCollection(name: string, options: DropOptions): Promise<void> {
  const layout = Layout.in(Namespace.of(options.namespace), name);
  return withClient(options, async (synod) => {
    if ((await storedDefinition(synod.store, layout)) === undefined)
      throw layout.error('not-found', 'it does not exist');
    if (options.yes !== true) await confirm(`Drop the collection ${name} with all its records?`, REFUSAL);
    await dropStored(synod, name);
    process.stdout.write(`Dropped the collection ${name}.\n`);
  });
}

/** Drops a collection in any state. */
export async function dropStored(synod: Client, name: string): Promise<void> {
  const layout = Layout.in(synod.namespace, name);
  // The SDK opens no half-restored collection.
  if ((await storedDefinition(synod.store, layout))?.restoring) await abandonRestore(synod.store, layout);
  await (await synod.collection(name)).drop();
}

/** Drops one index. As an optional argument of `drop`, an empty shell variable would drop the whole collection. */
export function dropIndex(name: string, index: string, options: DropOptions): Promise<void> {
  checkName(index, 'an index');
  if (index === 'key') throw new UsageError('the key of a collection cannot be dropped');
  return withClient(options, async (synod) => {
    const collection = await synod.collection(name);
    if (options.yes !== true) await confirm(`Drop the index ${index} of the collection ${name}?`, REFUSAL);
    if (!(await collection.dropIndex(index)))
      throw new SynodError('not-found', `collection ${name}: there is no index ${index}`);
    process.stdout.write(`Dropped the index ${index}. A process that declares it builds it again.\n`);
  });
}
