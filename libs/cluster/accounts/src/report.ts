import { serviceDefinition, type ServiceDefinition, type storageV1, type SubjectKind } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { Account, type Labels, merged } from './account';
import { type Window, WINDOWS } from './ledger';
import type { SlowQuery } from './slow-log';

export const ACCOUNTS_SERVICE = 'synod.storage.v1.Accounts';

/** Accounts of one node. */
export interface NodeReport {
  readonly accounts: readonly Account[];
  readonly slowQueries: readonly SlowQuery[];
  readonly coveredMs: number;
  /** Whether the caller may see only their own work. */
  readonly ownOnly: boolean;
}

/** Accounts of all storage nodes. */
export interface ClusterReport extends NodeReport {
  /** Newest first. */
  readonly slowQueries: readonly (SlowQuery & { readonly node: string })[];
  /** Nodes whose work is missing. */
  readonly missing: readonly { readonly node: string; readonly reason: string }[];
}

/** Node that has started within the window. Its earlier work is not in the report. */
export interface RecentStart {
  readonly node: string;
  readonly coveredMs: number;
}

/** Way to call one node, such as the SDK's `NodeClient`. */
interface Nodes<Node> {
  call(
    node: Node,
    method: ServiceDefinition<typeof ACCOUNTS_SERVICE>['GetAccounts'],
    request: storageV1.GetAccountsRequest,
  ): Promise<unknown>;
}

/**
 * Asks each storage node for its accounts, and adds them up.
 * @throws {SynodError} `unauthenticated` or `permission-denied` if a node refuses the caller
 */
export async function readAccounts<Node extends { readonly nodeId: string }>(
  client: Nodes<NoInfer<Node>>,
  storageNodes: readonly Node[],
  window: Window,
): Promise<ClusterReport & { readonly recentStarts: readonly RecentStart[] }> {
  const { GetAccounts } = serviceDefinition(ACCOUNTS_SERVICE);
  const answers: (storageV1.GetAccountsResponse__Output & { readonly node: string })[] = [];
  const missing: { node: string; reason: string }[] = [];
  const asking = storageNodes.map(async (node) => {
    try {
      const answer = await client.call(node, GetAccounts, { hour: window === 'hour' });
      answers.push({ ...(answer as storageV1.GetAccountsResponse__Output), node: node.nodeId });
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind === 'unauthenticated' || error.kind === 'permission-denied')
        throw error;
      missing.push({ node: node.nodeId, reason: error.message });
    }
  });
  await Promise.all(asking);
  return {
    accounts: merged(
      answers.flatMap(({ accounts }) => accounts.map((each) => new Account(labelsFromWire(each.labels)).add(each))),
    ),
    slowQueries: answers
      .flatMap(({ slowQueries, node }) =>
        slowQueries.map((each) => ({ ...each, labels: labelsFromWire(each.labels), node })),
      )
      .sort((a, b) => b.atMs - a.atMs),
    coveredMs: Math.max(0, ...answers.map(({ coveredMs }) => coveredMs)),
    recentStarts: answers
      .filter(({ coveredMs }) => coveredMs < WINDOWS[window].lengthUs / 1_000)
      .map(({ node, coveredMs }) => ({ node, coveredMs }))
      .sort((a, b) => a.node.localeCompare(b.node)),
    ownOnly: answers.some(({ ownOnly }) => ownOnly),
    missing: missing.sort((a, b) => a.node.localeCompare(b.node)),
  };
}

export function reportToWire({ accounts, slowQueries, ...rest }: NodeReport): storageV1.GetAccountsResponse {
  return {
    ...rest,
    accounts: accounts.map(({ labels, advice = '', ...figures }) => ({
      ...figures,
      advice,
      labels: labelsToWire(labels),
    })),
    slowQueries: slowQueries.map((query) => ({ ...query, labels: labelsToWire(query.labels) })),
  };
}

function labelsToWire(labels: Labels): storageV1.AccountLabels {
  return Object.fromEntries(Object.entries(labels).filter(([, value]) => value !== null));
}

function labelsFromWire(wire: storageV1.AccountLabels__Output | null): Labels {
  const { user = null, application = null, namespace = null, kind = null, name = null, shape = null } = wire ?? {};
  return { user, application, namespace, kind: kind as SubjectKind | null, name, shape };
}
