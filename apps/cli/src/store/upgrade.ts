import { Command } from 'commander';
import { isRefused, readStoreState, STORE_VERSION } from '@synod/metadata';
import { OLDER_RELEASE_ADVICE, SynodError } from '@synod/runtime';
import { table } from '../format';
import { type EndpointOptions, withClient, withEndpoints } from '../session';
import { SYNOD } from '../terminal';
import { ADMIN, order, show, viewCommand, type ViewOptions } from './admin-api';

export function upgradeCommand(): Command {
  return new Command('upgrade')
    .description('Follow and finalize a rolling upgrade.')
    .addCommand(viewCommand('status', 'Show the store version of each node. This is the default.').action(status), {
      isDefault: true,
    })
    .addCommand(
      withEndpoints(new Command('finalize'))
        .description('Enable the new formats. Afterwards no node can return to the previous release.')
        .action(finalize),
    );
}

async function status(options: ViewOptions): Promise<void> {
  const { settings, registrations } = await withClient(options, ({ etcd }) => readStoreState(etcd));
  const nodes = registrations.map(({ nodeId, storeVersion = 1 }) => ({ node: nodeId, storeVersion }));
  const old = nodes.filter(({ storeVersion }) => storeVersion < STORE_VERSION).map(({ node }) => node);
  const rows = nodes.map(({ node, storeVersion }) => [node, String(storeVersion)]);
  const next = registrations.some(isRefused) ? OLDER_RELEASE_ADVICE : nextStep(settings.storeVersion, old);
  const summary = `the cluster uses store version ${settings.storeVersion}; ${next}\n`;
  const text = `${table([['node', 'supports version'], ...rows])}\n${summary}`;
  show(options, { storeVersion: settings.storeVersion, nodes }, text);
}

function nextStep(storeVersion: number, oldNodes: readonly string[]): string {
  if (oldNodes.length > 0) return `restart ${oldNodes.join(', ')} with the new release, one at a time`;
  return storeVersion < STORE_VERSION
    ? `complete the upgrade with "${SYNOD} upgrade finalize"`
    : 'no upgrade is pending';
}

async function finalize(options: EndpointOptions): Promise<void> {
  const { storeVersion } = await withClient(options, ({ etcd }) => order(etcd, ADMIN.FinalizeUpgrade, {}));
  // Nodes that all run an earlier release know of no later version, and so report success.
  if (storeVersion < STORE_VERSION) {
    const advice = `its nodes run an earlier release, and "${SYNOD} upgrade" names them`;
    throw new SynodError(
      'failed-precondition',
      `the cluster uses store version ${storeVersion}, not ${STORE_VERSION}; ${advice}`,
    );
  }
  process.stdout.write(`the cluster uses store version ${storeVersion}\n`);
}
