import { addressesOf, type ClusterPlan } from '@synod/launcher';
import { readCredentials, readStoreState, STORE_VERSION } from '@synod/metadata';
import { type ClusterLink, linkTo } from '@synod/routing';
import { clientTlsFiles } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import { SYNOD } from '../terminal';
import { ADMIN, order } from './admin-api';

const RETRY_MS = 1_000;
/** Number of refusals at which the cause is shown. The first ones are usual, while the registrations of killed nodes end. */
const SHOWN_REFUSAL = 15;

/**
 * Finalizes an upgrade of the cluster on this machine, whose nodes all start with the installed release. Resolves after the first try.
 * After a refusal, as for an application with an older SDK, the tries go on in the background until `stop` resolves.
 */
export async function finalizeLocalCluster(plan: ClusterPlan, stop: Promise<void>): Promise<void> {
  let link: ClusterLink | undefined;
  let retry: NodeJS.Timeout | undefined;
  let hasEnded = false;
  let refusalCount = 0;
  const end = (): void => {
    if (!hasEnded) link?.release();
    hasEnded = true;
    clearTimeout(retry);
  };
  const attempt = async (): Promise<void> => {
    try {
      link ??= linkAsOperator(plan);
      const { settings } = await readStoreState(link.etcd);
      if (settings.storeVersion < STORE_VERSION) await order(link.etcd, ADMIN.FinalizeUpgrade, {});
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      if (hasEnded) return;
      if (link !== undefined && error.kind !== 'permission-denied' && error.kind !== 'unauthenticated') {
        refusalCount++;
        if (refusalCount === SHOWN_REFUSAL) process.stderr.write(`the upgrade is waiting: ${error.message}\n`);
        retry = setTimeout(() => void attempt(), RETRY_MS);
        return;
      }
      process.stderr.write(`after an upgrade, run "${SYNOD} upgrade finalize"; it failed here: ${error.message}\n`);
    }
    end();
  };
  void stop.then(end);
  await attempt();
}

/** Uses root's certificate in a secure cluster. In a cluster with users but without TLS, uses the password of the nodes. */
function linkAsOperator(plan: ClusterPlan): ClusterLink {
  const endpoints = addressesOf(plan, 'consensus');
  if (plan.security !== undefined) return linkTo({ endpoints, tls: clientTlsFiles(plan.security.certsDir, 'root') });
  const file = process.env['SYNOD_CONSENSUS_CREDENTIALS'];
  return linkTo({ endpoints, ...(file && { credentials: readCredentials(file) }) });
}
