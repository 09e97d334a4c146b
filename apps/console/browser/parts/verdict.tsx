import type { ClusterView } from '../../src/api';
import { type ShardState, silentStorage, stateOfShard } from '../../src/shard-state';
import { useWords } from '../context';

/** Sums up the cluster in one sentence, on every page. */
export function Verdict({ cluster }: { cluster: ClusterView | undefined }) {
  const [tone, text] = judge(cluster, useWords().verdict);
  return (
    <p class={`verdict ${tone}`} role="status">
      {text && <i class={`dot ${tone}`} />}
      {text}
    </p>
  );
}

function judge(
  cluster: ClusterView | undefined,
  words: ReturnType<typeof useWords>['verdict'],
): [tone: string, text: string] {
  if (cluster === undefined) return ['unknown', ''];
  const { nodes, shards, failure } = cluster;
  const count = (health: string): number => nodes.filter((node) => node.health === health).length;
  const silent = silentStorage(cluster);
  const inState = (state: ShardState): number => shards.filter((shard) => stateOfShard(shard, silent) === state).length;
  const [unavailable, unanswered, weakened] = [inState('unavailable'), inState('leaderless'), inState('weakened')];
  const links = cluster.brokenLinks.flatMap((group) => group.links);
  const [first] = links;
  const overloaded = nodes.filter(({ vitals }) => vitals?.overloaded).length;
  const [fullNamespace, ...otherFull] = cluster.fullNamespaces;
  const problems = [
    cluster.lacksMajority && words.noMajority,
    cluster.sick.length > 0 && words.sick(cluster.sick),
    first !== undefined && (links.length === 1 ? words.brokenLink(...first.nodes) : words.brokenLinks(links.length)),
    count('silent') > 0 && words.silent(count('silent'), nodes.length),
    count('not-ready') > 0 && !cluster.lacksMajority && words.notReady(count('not-ready')),
    unavailable > 0 && words.unavailable(unavailable, shards.length),
    unanswered > 0 && words.unanswered(unanswered),
    unanswered === 0 && weakened > 0 && words.weakened(weakened),
    overloaded > 0 && words.overloaded(overloaded),
    cluster.fullNodes.length > 0 && words.full(cluster.fullNodes.length),
    fullNamespace !== undefined &&
      (otherFull.length === 0 ? words.fullQuota(fullNamespace) : words.fullQuotas(otherFull.length + 1)),
    cluster.backups.some(({ behind }) => behind) && words.backupBehind,
  ].filter((problem) => problem !== false);
  const hasStopped = unavailable + unanswered > 0 || cluster.lacksMajority || failure !== undefined;
  if (problems.length > 0) return [hasStopped ? 'silent' : 'not-ready', problems.join(' ')];
  if (failure !== undefined) return ['silent', words.gone];
  if (shards.length === 0 || count('unknown') > 0) return ['unknown', words.asking];
  const well = words.well(nodes.length, shards.length);
  // This visitor cannot see an overload, so green might be wrong.
  if (cluster.restricted) return ['unknown', `${well} ${words.loadHidden}`];
  return cluster.problemCount > 0 ? ['not-ready', `${well} ${words.problems(cluster.problemCount)}`] : ['up', well];
}
