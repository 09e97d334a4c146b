import { abandonRestore, storedDefinition } from '@synod/backup';
import { Namespace } from '@synod/messages';
import { checkName, Layout, type PartKind } from '@synod/records';
import { type Client, SynodError } from '@synod/sdk';
import { UsageError } from '@synod/service-kit';
import { confirm } from '../confirmation';
import { type EndpointOptions, withClient } from '../session';
import { SYNOD } from '../terminal';

interface DropOptions extends EndpointOptions {
  readonly yes?: boolean;
}

const REFUSAL = 'nothing was dropped';
const DROP_METHODS = { index: 'dropIndex', check: 'dropCheck', reference: 'dropReference' } as const;

export function dropCollection(name: string, options: DropOptions): Promise<void> {
  const layout = Layout.in(Namespace.of(options.namespace), name);
  return withClient(options, async (synod) => {
    const stored = await storedDefinition(synod.store, layout);
    if (stored === undefined) throw layout.error('not-found', 'it does not exist');
    const others = stored.referrers?.filter((referrer) => referrer !== name) ?? [];
    if (others.length > 0)
      throw layout.error(
        'failed-precondition',
        `${others.join(' and ')} ${others.length > 1 ? 'refer' : 'refers'} to it; drop such collections first, or their references with "${SYNOD} collection drop-reference"`,
        { reason: 'record-referenced' },
      );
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

/** Drops one index or rule. As an optional argument of `drop`, an empty shell variable would drop the whole collection. */
export function dropPart(kind: PartKind, name: string, part: string, options: DropOptions): Promise<void> {
  checkName(part, kind === 'index' ? 'an index' : `a ${kind}`);
  if (kind === 'index' && part === 'key') throw new UsageError('the key of a collection cannot be dropped');
  return withClient(options, async (synod) => {
    const collection = await synod.collection(name);
    if (options.yes !== true) await confirm(`Drop the ${kind} ${part} of the collection ${name}?`, REFUSAL);
    if (!(await collection[DROP_METHODS[kind]](part)))
      throw new SynodError('not-found', `collection ${name}: there is no ${kind} ${part}`);
    process.stdout.write(`Dropped the ${kind} ${part}. A declaration with a higher version can bring it back.\n`);
  });
}
