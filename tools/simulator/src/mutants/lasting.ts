import type { Mutant } from './mutant';

const ROUTES = 'libs/cluster/routing/src/routing/routes.ts';
const ROUTES_SPEC = 'libs/cluster/routing/src/routing/routes.spec.ts';
const FITNESS = 'libs/replication/groups/src/peers/fitness.ts';
const FITNESS_SPEC = 'libs/replication/groups/src/peers/fitness.sim.spec.ts';
const STORAGE_SPEC = 'apps/storage-shard/src/node/storage-reach.sim.spec.ts';
const CALLS_FAIL = ['every-call-works-again', 'no-call-fails-after-the-limit', 'new-client-works'];

export const LASTING_MUTANTS: readonly Mutant[] = [
  {
    name: 'nothing-is-relayed',
    area: 'links',
    breaks: 'A caller whose direct link to a node is broken goes through a member.',
    file: ROUTES,
    find: 'return member === undefined ? address : relayedAddress({ node: address, member: member.address });',
    replace: 'return address;',
    livenessChecks: CALLS_FAIL,
  },
  {
    name: 'relay-is-never-left',
    area: 'lasting',
    breaks: 'A connection goes directly again when its link works.',
    file: ROUTES,
    find: 'this.checked(address, isDirect ? undefined : link);',
    replace: 'this.checked(address, link);',
    livenessChecks: ['routes-return'],
  },
  {
    name: 'relay-is-not-proven',
    area: 'links',
    breaks: 'A node that has answered through a member is asked directly once more.',
    file: ROUTES,
    find: 'if (found !== undefined && (await this.probe(node, undefined, limitUs))) return undefined;',
    replace: '',
    test: { file: ROUTES_SPEC, title: 'a node that starts during the check is not relayed' },
  },
  {
    name: 'probe-is-small',
    area: 'links',
    breaks: 'A probe is too large for a link that carries only small packets.',
    file: ROUTES,
    find: 'Buffer.alloc(10 << 10)',
    replace: 'Buffer.alloc(10)',
    livenessChecks: CALLS_FAIL,
  },
  {
    name: 'unfit-leader-stays',
    area: 'links',
    breaks: 'A leader that could serve nobody hands over.',
    file: FITNESS,
    find: 'void group.transferLeadership(to);',
    replace: '',
    livenessChecks: CALLS_FAIL,
  },
  {
    name: 'unfit-node-takes-over',
    area: 'links',
    breaks: 'An unfit leader hands over only to a fit voter.',
    file: FITNESS,
    find: 'return unfit !== true && hasMajority(',
    replace: 'return hasMajority(',
    test: { file: FITNESS_SPEC, title: 'no leadership moves while all nodes lack the same' },
  },
  {
    name: 'node-without-majority-may-lead',
    area: 'lasting',
    breaks: 'Nobody transfers a leadership to a node that hears too few voters.',
    file: FITNESS,
    find: 'const { unfit, cutOff = [] } = this.flags.get(nodeId) ?? NO_FLAGS;',
    replace: 'const [unfit, cutOff] = [this.flags.get(nodeId)?.unfit, [] as string[]];',
    test: { file: FITNESS_SPEC, title: 'a node that hears too few voters of a group may not lead it' },
  },
  {
    name: 'cut-off-leader-never-learns',
    area: 'lasting',
    breaks: 'An unfit leader that hears no majority steps down, although it proposes nothing.',
    file: FITNESS,
    find: 'void group.quorumBarrier();',
    replace: 'continue;',
    test: { file: FITNESS_SPEC, title: 'an idle leader that lacks something and is cut off steps down' },
  },
  {
    name: 'balancer-hands-back',
    area: 'links',
    breaks: 'The balancer transfers no leadership to an unfit node.',
    file: 'apps/storage-shard/src/maintenance/moves/mover.ts',
    find: 'this.node.replicas.replication.mayLead(nodeId, group.configuration)',
    replace: 'true',
    test: {
      file: STORAGE_SPEC,
      title: 'a leader without timestamps hands over, and gets the shard back only when it reaches the oracle',
    },
  },
  {
    name: 'idle-node-takes-itself-for-fit',
    area: 'links',
    breaks: 'A node asks the oracle when a peer says that it is unfit.',
    file: 'apps/storage-shard/src/node/storage-reach.ts',
    find: 'peerBecameUnfit(): void {\n    this.askOracle();',
    replace: 'peerBecameUnfit(): void {',
    test: {
      file: STORAGE_SPEC,
      title: 'an outage of the oracle moves no leadership, although only one node has noticed it',
    },
  },
  {
    name: 'deposed-leader-holds-writes',
    area: 'lasting',
    breaks: 'The end of a leadership answers the writes that wait for timestamps.',
    file: 'apps/storage-shard/src/leader/pipeline/write-pipeline.ts',
    find: "if (latch.stage === 'stamping') this.fail(latch, this.leadership.notLeader());",
    replace: "if (latch.stage === 'stamping') latch.release();",
    test: { file: STORAGE_SPEC, title: 'a write that waits for a timestamp is refused when the leadership ends' },
  },
  {
    name: 'member-keeps-clients-without-calls',
    area: 'links',
    breaks: 'A member that cannot forward to its leader sends its clients elsewhere.',
    file: 'apps/consensus/src/requests/call-check.ts',
    find: 'else this.failing.add(member);',
    replace: '',
    livenessChecks: CALLS_FAIL,
  },
  {
    name: 'member-keeps-clients-without-disk',
    area: 'links',
    breaks: 'A member whose disk hangs sends its clients elsewhere.',
    file: 'apps/consensus/src/coordination-host.ts',
    find: 'this.options.hasHungDisk?.() !== true',
    replace: 'true',
    livenessChecks: CALLS_FAIL,
  },
];
