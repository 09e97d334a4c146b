import type { DirectedTest, Mutant } from './mutant';

const FITNESS = 'libs/replication/groups/src/fitness';
const FAILOVER = 'libs/runtime/src/requests/failover';
const METADATA = 'libs/cluster/metadata/src';

function sickness(title: string): DirectedTest {
  return { file: `${FITNESS}/sickness.sim.spec.ts`, title };
}

function trace(name: string): DirectedTest {
  return { file: `${FITNESS}/traces.spec.ts`, title: name };
}

export const SICKNESS_MUTANTS: readonly Mutant[] = [
  {
    name: 'sick-leader-stays',
    area: 'links',
    breaks: 'A leader that two peers find unsteady hands over.',
    file: `${FITNESS}/judge.ts`,
    find: "if (table.sick.includes(table.self)) return 'sick';",
    replace: '',
    livenessChecks: ['sick-machine-leads-nothing'],
  },
  {
    name: 'sick-node-gets-leaderships',
    area: 'lasting',
    breaks: 'A sick node leads only as the last resort.',
    file: `${FITNESS}/judge.ts`,
    find: ' || table.sick.includes(nodeId)',
    replace: '',
    test: trace('sick-peer.txt'),
  },
  {
    name: 'cordoned-leader-stays',
    area: 'lasting',
    breaks: 'A cordoned leader hands over.',
    file: `${FITNESS}/judge.ts`,
    find: "return table.own.cordoned === true ? 'cordoned' : undefined;",
    replace: 'return undefined;',
    test: sickness('a cordoned leader hands over, but nothing moves while all nodes are cordoned'),
  },
  {
    name: 'last-resort-counts-as-better',
    area: 'lasting',
    breaks: 'A leader hands over only to a better standing than its own.',
    file: `${FITNESS}/judge.ts`,
    find: "['fit', 'last-resort'] : ['fit'];",
    replace: "['fit', 'last-resort'] : ['fit', 'last-resort'];",
    test: trace('last-resort.txt'),
  },
  {
    name: 'lost-packets-go-unnoticed',
    area: 'lasting',
    breaks: 'A heartbeat that is held up on its way is a lapse.',
    file: `${FITNESS}/lapses.ts`,
    find: 'return points > 0 &&',
    replace: 'return points > 9 &&',
    test: trace('sick-peer.txt'),
  },
  {
    name: 'busy-peer-counts-as-lossy',
    area: 'lasting',
    breaks: 'The late heartbeats of a busy peer are no lapses.',
    file: `${FITNESS}/lapses.ts`,
    find: ' || starved === true',
    replace: '',
    test: trace('busy-peer.txt'),
  },
  {
    name: 'equal-sickness-moves-leaders',
    area: 'lasting',
    breaks: 'A peer is unsteady only if the others are far steadier.',
    file: `${FITNESS}/lapses.ts`,
    find: ' && sound.length >= soundCount',
    replace: '',
    test: trace('equal-sickness.txt'),
  },
  {
    name: 'probation-ends-despite-lapses',
    area: 'lasting',
    breaks: 'One lapse restarts the probation of an unsteady peer.',
    file: `${FITNESS}/table.ts`,
    find: "? 'any' : 'many'",
    replace: "? 'many' : 'many'",
    test: trace('lapse-on-probation.txt'),
  },
  {
    name: 'starved-node-is-a-witness',
    area: 'lasting',
    breaks: 'A node that stalls itself finds no peer unsteady.',
    file: `${FITNESS}/table.ts`,
    find: 'if (this.patienceUs >= this.outageUs) return false;',
    replace: '',
    test: trace('starved-witness.txt'),
  },
  {
    name: 'one-witness-suffices',
    area: 'lasting',
    breaks: 'A node is sick only if two others find it unsteady.',
    file: `${FITNESS}/table.ts`,
    find: '.filter(isCredible).length >= WITNESSES',
    replace: '.filter(isCredible).length >= 1',
    test: trace('sick-leader.txt'),
  },
  {
    name: 'every-witness-is-credible',
    area: 'lasting',
    breaks: 'A node that two others name is no witness.',
    file: `${FITNESS}/table.ts`,
    find: 'witnessesOf(witness).length < WITNESSES',
    replace: 'witnessesOf(witness).length >= 0',
    test: trace('bad-link-between-zones.txt'),
  },
  {
    name: 'sick-node-must-hear-both-witnesses',
    area: 'lasting',
    breaks: 'A node takes the word of one peer that it is sick.',
    file: `${FITNESS}/table.ts`,
    find: 'if (reports.some(({ says }) => says.findsSick)) sick.add(this.self);',
    replace: '',
    test: trace('sick-leader-hears-one-peer.txt'),
  },
  {
    name: 'cordon-keeps-blocking-writes',
    area: 'lasting',
    breaks: 'A cordoned leader pauses longer after each failed transfer.',
    file: `${FITNESS}/fitness.ts`,
    find: 'pause.recordFault(this.ports.clock.monotonicUs());',
    replace: 'void pause;',
    test: trace('cordon-with-failed-transfers.txt'),
  },
  {
    name: 'sick-leader-earns-patience',
    area: 'lasting',
    breaks: 'Followers wait no longer for a sick leader than for a dead one.',
    file: 'libs/replication/groups/src/peers/failure-detector.ts',
    find: 'this.fitness.sick.includes(nodeId) ? 0',
    replace: "nodeId === '' ? 0",
    test: sickness('followers wait no longer for a sick leader than for a dead one'),
  },
  {
    name: 'probation-never-grows',
    area: 'lasting',
    breaks: 'A relapse doubles the time of health that is needed.',
    file: 'libs/runtime/src/time/probation.ts',
    find: '2 * this.lengthUs',
    replace: 'this.lengthUs',
    test: {
      file: 'libs/runtime/src/time/probation.spec.ts',
      title: 'a fault during a probation restarts it, and a fault after it doubles it',
    },
  },
  {
    name: 'client-forgets-unsteady-nodes',
    area: 'lasting',
    breaks: 'A client passes over a coordinator that has fallen silent.',
    file: `${FAILOVER}.ts`,
    find: 'return !target.led &&',
    replace: 'return target.led &&',
    test: { file: `${FAILOVER}.spec.ts`, title: 'passes over an unsteady node, for twice as long after a relapse' },
  },
  {
    name: 'client-asks-avoided-nodes-first',
    area: 'lasting',
    breaks: 'A client asks a sick or cordoned node last.',
    file: `${FAILOVER}.ts`,
    find: 'if (target.avoids?.(address) === true) return true;',
    replace: '',
    test: { file: `${FAILOVER}.spec.ts`, title: 'asks an avoided node only if no other answers' },
  },
  {
    name: 'planner-wants-avoided-leaders',
    area: 'lasting',
    breaks: 'The planner spreads the leaderships over the nodes that are neither sick nor cordoned.',
    file: `${METADATA}/store/plan-targets.ts`,
    find: 'fit.length > 0 ? fit : able',
    replace: 'able',
    test: {
      file: `${METADATA}/store/store-admin.spec.ts`,
      title: 'takes the leaderships of a node, moves no replica, and can be undone',
    },
  },
];
