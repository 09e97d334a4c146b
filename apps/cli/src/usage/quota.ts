import { type Command, Option } from 'commander';
import { readQuotas } from '@synod/accounts';
import { readStoreState } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import { UsageError } from '@synod/service-kit';
import { namespaceName, withClient, withEndpoints, withNodeClient } from '../session';
import { ADMIN, order, type ViewOptions } from '../store/admin-api';
import { SYNOD } from '../terminal';
import { parseSize, sizeText } from '../units';
import { quotasText } from './usage-text';

interface QuotaOptions extends ViewOptions {
  readonly size?: number;
  readonly remove?: boolean;
}

export function addQuotaCommand(namespace: Command): void {
  withEndpoints(namespace.command('quota'))
    .description('Limit the size of a namespace. Without --size or --remove, print the quotas and their use.')
    .argument('[name]', 'name of the namespace', namespaceName)
    .option('--size <size>', 'size above which writes that add data fail, such as 10GiB', parseSize)
    .addOption(new Option('--remove', 'remove the quota').conflicts('size'))
    .addOption(new Option('--json', 'one JSON object for each quota').conflicts(['size', 'remove']))
    .action((name: string | undefined, options: QuotaOptions) => {
      if (options.size === undefined && options.remove !== true) return print(name, options);
      if (name === undefined) throw new UsageError('--size and --remove need the name of a namespace');
      return change(name, options);
    });
}

async function change(namespace: string, options: QuotaOptions): Promise<void> {
  const { size } = options;
  await withClient(options, ({ etcd }) =>
    size === undefined
      ? order(etcd, ADMIN.RemoveQuota, { namespace })
      : order(etcd, ADMIN.SetQuota, { namespace, bytes: size }),
  );
  const quota = size === undefined ? 'no quota' : `a quota of ${sizeText(size)}`;
  process.stdout.write(`The namespace ${namespace} has ${quota}.\n`);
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
