// The sentence for each step, in the words of the papers. It stands alone in a log, and below its cause in a story.
import type { Step } from './step';

/** Attributes of a step without the prefix `synod.`. */
type Facts = Readonly<Record<string, string | undefined>>;

type Told = Pick<Step, 'name' | 'kind' | 'attributes' | 'failure' | 'durationUs'>;

/** Reasons for a no vote, an abort or a refused write, by the attribute `synod.cause`. */
const CAUSES: Facts = {
  changed: 'a key has changed since it was read',
  'unknown-version': 'a key does not have the version that was read',
  mismatch: 'a key does not have the expected version or value',
  'not-an-integer': 'the value of a counter is no integer',
  'too-large': 'a result would be too large',
  retry: 'another write has come first',
  declined: 'an increment must run as an update',
  phantom: 'a range has changed since it was read',
  expired: 'a key has expired',
  locked: 'another transaction holds a lock',
  yielded: 'an older transaction waits for a key',
  moved: 'the shard has split',
  'bad-increment': 'an increment does not fit the value of its key',
  'earlier-attempt': 'an earlier attempt is still in doubt',
  'stale-attempt': 'a later attempt has arrived first',
  'too-old': 'the transaction is older than the retention time',
  timeout: 'not all participants voted in time',
  recovery: 'the anchor had recorded an abort already',
};

/** Ends of the sentence for an attempt that has not finished, by the attribute `synod.outcome`. */
const ATTEMPT_ENDS: Facts = {
  failed: ', where it fails',
  lost: ', and gives the attempt up as lost',
  stopped: ', and stops the attempt',
  unfinished: ', and does not wait for its end',
};

/** Ends of the sentence for a job that has not succeeded, by its failure. */
const JOB_ENDS: Facts = {
  failed: ', which fails',
  cancelled: ', which is cancelled',
  'not-leader': ', until it stops leading the masters',
};

/** Steps inside one process. Their sentences cover their failures too. */
const INNER: Readonly<Record<string, (facts: Facts, step: Told) => string>> = {
  'paxos.propose': proposalWords,
  'paxos.accept': (facts, step) => voteWords(facts, step, ''),
  'wal.sync': (facts, step) => voteWords(facts, step, ', on its own disk'),
  'paxos.chosen': ({ instance, voters = '', acceptors }) =>
    `instance ${instance} is chosen by a quorum of ${voters.split(',').length} of ${count(acceptors, 'acceptor')}: ${listOf(voters)}`,
  'paxos.apply': ({ instance, group }) => `applies instance ${instance} to the state of ${group}`,
  'paxos.read-barrier': ({ group }, step) => withFailure(`makes sure that it still leads ${group}`, step),
  '2pc.commit': ({ participants = '', anchor, attempt }, step) =>
    withFailure(
      `coordinates a two-phase commit, attempt ${attempt}, of ${shardsIn(participants)}; shard ${anchor} is the anchor`,
      step,
    ),
  '2pc.decision': decisionWords,
  job: ({ job, program }, { failure }) => `runs job ${job} (${program})${JOB_ENDS[failure ?? ''] ?? ''}`,
  'job.plan': (_, step) => withFailure('surveys the input', step),
  'job.splits': ({ splits, bytes, partitions }) =>
    `divides ${count(bytes, 'byte')} of input into ${count(splits, 'split')}, one for each map task, ${partitions === '0' ? 'without a reduce phase' : `whose output has ${count(partitions, 'partition')}`}`,
  'job.open': (_, step) => withFailure('reserves the output', step),
  'job.attempt': ({ task, index, worker, outcome = '' }) =>
    `assigns ${task} task ${index} to ${worker}${ATTEMPT_ENDS[outcome] ?? ''}`,
  'job.map': attemptWords,
  'job.reduce': attemptWords,
  'job.shuffle': ({ partitions, outputs, workers }) =>
    `shuffle: fetches ${count(partitions, 'partition')} of ${count(outputs, 'map output')} from ${count(workers, 'worker')}`,
  'job.commit': (_, step) => withFailure('commits the output', step),
  'job.release': (_, step) => withFailure('releases the input and the output', step),
  batch: ({ batch }) => `does the following once, for a batch of ${batch} requests`,
  'batch.joined': ({ batch }) => `joins a batch of ${batch} requests, whose work stands elsewhere in this story`,
  client: (_, step) => withFailure('makes the traced calls', step),
};

/** Requests with a meaning in a protocol. Each sentence fits both ends of the request. */
const REQUESTS: Readonly<Record<string, (facts: Facts) => string>> = {
  'Storage/prepare': (facts) => `prepare: shard ${facts['shard']} ${shardVote(facts)}`,
  'Storage/commit-one-phase': (facts) =>
    `${facts['role'] === 'alone' ? 'one-phase commit: the only participant' : 'last vote: the anchor'}, shard ${facts['shard']}, ${shardVote(facts)}`,
  'Storage/decide': ({ shard, decision }) =>
    `the anchor, shard ${shard}, ${decision === undefined ? 'is asked to record an abort' : decision === 'abort' ? 'records the decision to abort' : 'finds a commit on record'}`,
  'Storage/resolve': ({ shard, decision }) =>
    `resolve: shard ${shard} ${decision === 'commit' ? 'commits' : 'drops'} its writes, and releases its locks`,
  'Storage/mutate': writeWords,
  'Storage/increment': writeWords,
  'Storage/get': readWords,
  'Storage/read': readWords,
  'Storage/list': readWords,
  'Storage/scan': readWords,
  'Storage/query': readWords,
  'Storage/survey': ({ shard }) => `measures the input on shard ${shard}`,
  'Storage/attest': () => 'attests its highest promise, to confirm the leader of a read',
  'TimestampOracle/timestamps': () => 'issues timestamps, as the oracle',
  'TimestampOracle/attest': () => 'attests its highest promise, to confirm the oracle',
  'Forward/propose': () => 'takes a write from a follower, as the leader',
  'Forward/barrier': () => 'tells a follower how far to catch up for a read',
};

/** Returns the sentence for a step. Its subject is the step's node. */
export function wordsOf(step: Told): string {
  const facts = Object.fromEntries(
    Object.entries(step.attributes).map(([name, value]) => [name.replace(/^synod\./, ''), value]),
  );
  const inner = Object.hasOwn(INNER, step.name) ? INNER[step.name] : undefined;
  return inner?.(facts, step) ?? requestWords(facts, step);
}

function requestWords(facts: Facts, step: Told): string {
  const { name, kind } = step;
  const known = Object.hasOwn(REQUESTS, name) ? REQUESTS[name]?.(facts) : undefined;
  const shards = facts['shards'] ?? facts['shard'];
  const shard = facts['role'] === 'probe' ? ' as a probe' : shards === undefined ? '' : ` for ${shardsIn(shards)}`;
  if (kind !== 'client') {
    if (step.failure === 'not-leader') return `is not the leader, and turns away ${name}${shard}`;
    if (known === undefined) return withFailure(`serves ${name}${shard}`, step);
    // A no vote is an answer, even if it travels as an error.
    return step.failure === undefined || facts['cause'] !== undefined
      ? known
      : withFailure(`serves ${name}${shard}`, step);
  }
  const address = addressIn(step.attributes);
  const call = `calls ${name}${shard}${address === undefined ? '' : ` at ${address}`}`;
  const hasVote = facts['vote'] !== undefined || facts['decision'] !== undefined;
  return withFailure(hasVote && step.failure === undefined ? `${call}; ${known}` : call, step);
}

/** Returns the address of the server of a call; undefined for another step. */
export function addressIn(attributes: Facts): string | undefined {
  const { 'server.address': host, 'server.port': port } = attributes;
  if (host === undefined || port === undefined) return host;
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

function proposalWords({ group, instance, ballot, commands }: Facts, step: Told): string {
  if (instance === undefined) return withFailure(`waits to propose in group ${group}`, step);
  const others = Number(commands) - 1;
  const shared = others > 0 ? `, in one value with ${count(others, 'other command')}` : '';
  const proposal = `proposes instance ${instance} of group ${group} with ballot ${ballot}${shared}`;
  if (step.failure !== 'unknown') return withFailure(proposal, step);
  return `${proposal}, but stops leading before it learns of a quorum; the next leader may still choose the value`;
}

function voteWords({ acceptor, instance }: Facts, { failure, durationUs }: Told, place: string): string {
  if (failure === 'nack')
    return `acceptor ${acceptor} rejects instance ${instance}, as it has promised a higher ballot`;
  if (failure !== undefined) return `no vote for instance ${instance} arrives from acceptor ${acceptor}`;
  if (durationUs === undefined) return `acceptor ${acceptor} is asked to vote for instance ${instance}`;
  return `acceptor ${acceptor} votes for instance ${instance}${place}`;
}

function shardVote({ vote, decision, cause }: Facts): string {
  if (cause !== undefined) return `votes no, because ${CAUSES[cause] ?? cause}`;
  if (vote === 'yes') return 'votes yes, and holds its locks';
  if (vote === 'no') return 'votes no';
  if (decision === undefined) return 'is asked to vote';
  return decision === 'commit' ? 'votes yes, and records the decision to commit' : 'finds an abort on record';
}

function decisionWords({ decision, timestamp, cause, shard }: Facts): string {
  if (decision === 'commit') return `decision: commit, at timestamp ${timestamp}`;
  if (decision !== 'abort') return 'the decision is unknown, because the anchor does not answer';
  if (cause === 'no') return `decision: abort, because shard ${shard} voted no`;
  if (cause === 'unreachable') return `decision: abort, because shard ${shard} did not vote`;
  return `decision: abort, because ${CAUSES[cause ?? 'recovery']}`;
}

function attemptWords({ attempt, outcome, records, shuffled }: Facts, step: Told): string {
  if (outcome === 'stopped') return `runs attempt ${attempt}, which is stopped`;
  if (step.failure === 'user') return `runs attempt ${attempt}, in which the job's code fails`;
  if (records === undefined) return withFailure(`runs attempt ${attempt}`, step);
  if (step.name === 'job.map') return `maps ${count(records, 'record')}, in attempt ${attempt}`;
  return `reduces ${count(records, 'pair')} from ${count(shuffled, 'byte')}, in attempt ${attempt}`;
}

function readWords({ shard = '', shards = shard, skipped, role }: Facts): string {
  if (role === 'probe') return 'answers a probe';
  const except = skipped === undefined ? '' : `, but skips ${shardsIn(skipped)}, which it does not lead`;
  return `reads from ${shardsIn(shards)}${except}`;
}

function writeWords({ shard, writes, refused, cause }: Facts): string {
  if (cause === undefined) return `writes to shard ${shard}`;
  const reasons = cause.split(',').map((each) => CAUSES[each] ?? each);
  const share = writes === '1' ? 'a write' : `${refused} of ${writes} writes`;
  return `refuses ${share} to shard ${shard}, because ${reasons.join(', or ')}`;
}

function shardsIn(numbers: string): string {
  return `${numbers.includes(',') ? 'shards' : 'shard'} ${listOf(numbers)}`;
}

function withFailure(sentence: string, { failure }: Told): string {
  return failure === undefined ? sentence : `${sentence}, and fails: ${failure}`;
}

/** Returns a number with its noun, such as `1 split` or `2 splits`. */
export function count(number: string | number | undefined, noun: string): string {
  return `${number} ${noun}${Number(number) === 1 ? '' : 's'}`;
}

/** Turns `a,b,c` into `a, b and c`. */
function listOf(names: string): string {
  return names.replaceAll(',', ', ').replace(/, ([^,]*)$/, ' and $1');
}
