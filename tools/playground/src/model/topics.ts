/** Function or method in the repository: the path of its file, and its name. */
export type Source = readonly [file: string, name: string];

const PAXOS = 'libs/algorithms/paxos/src';
const GROUPS = 'libs/replication/groups/src';
const COMMIT = 'libs/algorithms/two-phase-commit/src';
const HASHING = 'libs/algorithms/consistent-hashing/src';
const SCHEDULER = 'libs/algorithms/mapreduce/src/scheduler';
const SHARD = 'apps/storage-shard/src';
const SPLITTER = `${SHARD}/maintenance/splits/splitter.ts`;
const STAGES = 'tools/playground/src/stages';

/**
 * Kinds of messages and events that the playground reports, each with the code that handles it. The build copies that code into the page,
 * and fails if a name no longer exists. Faults have no code.
 */
export const TOPICS = {
  crash: undefined,
  restart: undefined,
  'stop-disk': undefined,
  'start-disk': undefined,
  'slow-down': undefined,
  'speed-up': undefined,
  cut: undefined,
  heal: undefined,
  lose: undefined,
  delay: undefined,
  repeat: undefined,
  violation: undefined,

  'pre-vote': [`${PAXOS}/replica.ts`, 'answerPreVote'],
  'pre-vote-granted': [`${PAXOS}/replica.ts`, 'campaign'],
  'pre-vote-refused': [`${PAXOS}/pre-vote.ts`, 'receiveReply'],
  prepare: [`${PAXOS}/acceptor.ts`, 'promise'],
  promise: [`${PAXOS}/phase-one.ts`, 'promise'],
  'promise-with-votes': [`${PAXOS}/phase-one.ts`, 'result'],
  nack: [`${PAXOS}/replica.ts`, 'preempted'],
  accept: [`${PAXOS}/acceptor.ts`, 'vote'],
  accepted: [`${PAXOS}/leadership.ts`, 'accepted'],
  chosen: [`${PAXOS}/learner.ts`, 'advance'],
  'catch-up': [`${PAXOS}/learner.ts`, 'learn'],
  leads: [`${PAXOS}/replica.ts`, 'lead'],
  'steps-down': [`${PAXOS}/leadership.ts`, 'abandon'],
  recovers: [`${PAXOS}/acceptor.ts`, 'restore'],
  write: [`${PAXOS}/leadership.ts`, 'open'],
  'write-yes': [`${PAXOS}/members.ts`, 'isQuorum'],
  'write-no': [`${PAXOS}/replica.ts`, 'mayPropose'],
  'write-unknown': [`${PAXOS}/leadership.ts`, 'abandon'],

  'commit-request': [`${COMMIT}/coordinator.ts`, 'start'],
  'txn-prepare': [`${COMMIT}/participant.ts`, 'prepare'],
  'vote-yes': [`${COMMIT}/coordinator.ts`, 'count'],
  'vote-no': [`${COMMIT}/coordinator.ts`, 'voted'],
  'anchor-commit': [`${COMMIT}/participant.ts`, 'commitOnePhase'],
  'anchor-abort': [`${COMMIT}/decision.ts`, 'compareAndSet'],
  'ask-anchor': [`${SHARD}/leader/recovery/recovery.ts`, 'outcomeOf'],
  'record-none': [`${COMMIT}/recovery.ts`, 'recover'],
  'record-committed': [`${COMMIT}/decision.ts`, 'outcomeOf'],
  'record-aborted': [`${COMMIT}/decision.ts`, 'outcomeOf'],
  'resolve-commit': [`${COMMIT}/participant.ts`, 'resolvePrepared'],
  'resolve-abort': [`${COMMIT}/participant.ts`, 'resolvePrepared'],
  'ask-outcome': ['libs/store-client/src/transactions/committer.ts', 'outcome'],
  'outcome-committed': [`${COMMIT}/coordinator.ts`, 'finish'],
  'outcome-aborted': [`${COMMIT}/coordinator.ts`, 'finish'],

  'plain-request': [`${STAGES}/textbook-commit.ts`, 'begin'],
  'plain-prepare': [`${STAGES}/textbook-commit.ts`, 'prepare'],
  'plain-yes': [`${STAGES}/textbook-commit.ts`, 'count'],
  'plain-no': [`${STAGES}/textbook-commit.ts`, 'count'],
  'plain-commit': [`${STAGES}/textbook-commit.ts`, 'finish'],
  'plain-abort': [`${STAGES}/textbook-commit.ts`, 'finish'],
  'plain-committed': [`${STAGES}/textbook-commit.ts`, 'decide'],
  'plain-aborted': [`${STAGES}/textbook-commit.ts`, 'decide'],
  'plain-ask': [`${STAGES}/textbook-commit.ts`, 'answer'],
  'plain-waits': [`${STAGES}/textbook-commit.ts`, 'askWhileInDoubt'],

  'ring-join': [`${HASHING}/ring.ts`, 'walkVnodes'],
  'ring-leave': [`${HASHING}/ring.ts`, 'walkVnodes'],
  'ring-points': [`${HASHING}/ring.ts`, 'vnodesOf'],
  join: [`${HASHING}/plan.ts`, 'planPlacement'],
  leave: [`${HASHING}/plan.ts`, 'planPlacement'],
  replicate: [`${PAXOS}/acceptor.ts`, 'vote'],
  reconfigure: [`${PAXOS}/acceptor.ts`, 'vote'],
  copy: [`${PAXOS}/learner.ts`, 'learn'],
  'learner-added': [`${SHARD}/maintenance/moves/next-action.ts`, 'nextAction'],
  promoted: [`${SHARD}/maintenance/moves/next-action.ts`, 'nextAction'],
  demoted: [`${SHARD}/maintenance/moves/next-action.ts`, 'nextAction'],
  removed: [`${GROUPS}/replica-host.ts`, 'destroy'],
  'split-begun': [SPLITTER, 'begin'],
  'split-rows': [SPLITTER, 'copy'],
  'split-committed': [SPLITTER, 'commit'],
  'split-published': [SPLITTER, 'split'],

  submit: [`${SCHEDULER}/scheduler.ts`, 'submit'],
  register: [`${SCHEDULER}/scheduler.ts`, 'register'],
  'assign-map': [`${SCHEDULER}/dispatch.ts`, 'fillSlots'],
  'assign-reduce': [`${SCHEDULER}/dispatch.ts`, 'sourcesOf'],
  backup: [`${SCHEDULER}/policies/stragglers.ts`, 'isStraggler'],
  shuffle: ['libs/algorithms/mapreduce/src/partition.ts', 'partitionOf'],
  'task-done': [`${SCHEDULER}/job/reports.ts`, 'finish'],
  'fetch-failed': [`${SCHEDULER}/job/reports.ts`, 'loseSource'],
  stop: [`${SCHEDULER}/job/reports.ts`, 'complete'],
  'output-lost': [`${SCHEDULER}/job/adoption.ts`, 'rescheduleMissing'],
  'job-done': [`${SCHEDULER}/scheduler.ts`, 'end'],
} as const satisfies Record<string, Source | undefined>;

export type Topic = keyof typeof TOPICS;
