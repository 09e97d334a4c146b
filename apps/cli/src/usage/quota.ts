import { type Command, Option } from 'commander';
import { readQuotas, readUsage, USAGE_DEADLINE_MS } from '@synod/accounts';
import { readStoreState } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import { UsageError } from '@synod/service-kit';
import { namespaceName, withEndpoints, withNodeClient } from '../session';
import { ADMIN, order, type ViewOptions } from '../store/admin-api';
import { SYNOD } from '../terminal';
import { parseSize, sizeText } from '../units';
import { quotasText } from './usage-text';

interface QuotaOptions extends ViewOptions {
  readonly size?: number;
  readonly remove?: boolean;
}

const HELP = `
A quota is a setting of the cluster: "synod namespace drop" keeps it, and a backup holds it. Answers
to the request ids of gRPC do not count towards it; "synod usage" shows them as "internal request
ids".

In a full namespace, a key can get a new TTL, but a record cannot. "synod sql" works there only with
--via FOLDER.

Examples:
  synod namespace quota photos --size 10GiB
  synod namespace quota photos --remove
  synod namespace quota`;

export function addQuotaCommand(namespace: Command): void {
  withEndpoints(namespace.command('quota'))
    .description('Limit the size of a namespace. Without --size or --remove, print the quotas and their use.')
    .argument('[name]', 'name of the namespace', namespaceName)
    .option('--size <size>', 'size above which writes that add data fail, such as 10GiB', parseSize)
    .addOption(new Option('--remove', 'remove the quota').conflicts('size'))
    .addOption(new Option('--json', 'one JSON object for each quota').conflicts(['size', 'remove']))
    .addHelpText('after', HELP)
    .action((name: string | undefined, options: QuotaOptions) => {
      if (options.size === undefined && options.remove !== true) return print(name, options);
      if (name === undefined) throw new UsageError('--size and --remove need the name of a namespace');
      return options.size === undefined ? remove(name, options) : set(name, options.size, options);
    });
}

/** Prints the present size too, because a namespace needs no creation, and a misspelled name would pass unnoticed. */
function set(namespace: string, bytes: number, options: QuotaOptions): Promise<void> {
  return withNodeClient(options, USAGE_DEADLINE_MS, async (nodes, { etcd }) => {
    await order(etcd, ADMIN.SetQuota, { namespace, bytes });
    process.stdout.write(`The namespace ${namespace} has a quota of ${sizeText(bytes)}.\n`);
    const report = await unlessUnavailable(readUsage(nodes, await readStoreState(etcd), namespace));
    if (report === undefined || report.missing.length > 0) return;
    const used = report.lines.reduce((sum, line) => sum + line.bytes, 0);
    process.stdout.write(
      used > 0
        ? `It holds about ${sizeText(used)}.\n`
        : `It holds no data; "${SYNOD} usage --by namespace" lists those that do.\n`,
    );
  });
}

function remove(namespace: string, options: QuotaOptions): Promise<void> {
  return withNodeClient(options, undefined, async (nodes, { etcd }) => {
    const before = await unlessUnavailable(readQuotas(nodes, await readStoreState(etcd)));
    await order(etcd, ADMIN.RemoveQuota, { namespace });
    const hadNone = before?.every((quota) => quota.namespace !== namespace) === true;
    process.stdout.write(`The namespace ${namespace} ${hadNone ? 'had no quota' : 'has no quota any more'}.\n`);
  });
}

/** A quota can change while no storage node answers. */
async function unlessUnavailable<T>(answer: Promise<T>): Promise<T | undefined> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof SynodError && error.kind === 'unavailable') return undefined;
    throw error;
  }
}

async function print(name: string | undefined, options: QuotaOptions): Promise<void> {
  const all = await withNodeClient(options, undefined, async (nodes, { etcd }) =>
    readQuotas(nodes, await readStoreState(etcd)),
  );
  const quotas = all.filter(({ namespace }) => name === undefined || namespace === name);
  if (name !== undefined && quotas.length === 0)
    throw new SynodError(
      'not-found',
      `the namespace ${name} has no quota that you may see; "${SYNOD} namespace quota ${name} --size 10GiB" sets one`,
    );
  if (options.json === true) process.stdout.write(quotas.map((quota) => `${JSON.stringify(quota)}\n`).join(''));
  else if (quotas.length === 0) process.stderr.write('There are no quotas that you may see.\n');
  else process.stdout.write(quotasText(quotas));
}
