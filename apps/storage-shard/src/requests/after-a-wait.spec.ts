// Invariants `one-owner-per-key`, `disputed-rows-are-not-served` and `no-read-after-removal`, for every kind of request.
import type { Permit } from '@synod/access';
import { placeOfKey, spanOfRoot, type StorageRequest } from '@synod/messages';
import { SynodError, URGENT, type Work } from '@synod/runtime';
import { MemoryStore } from '@synod/runtime/testing';
import type { ShardCommand } from '../state/commands';
import { Dispute, DISPUTE_ROW, Subjects } from '../state/disputes/dispute';
import { keySubject, type Subject, txnSubject } from '../state/disputes/subject';
import { prefixOf } from '../state/shard-groups';
import { aborted, decideOf, handleOf, onePhaseOf, prepareOf, readOf, resolveOf, scanOf } from '../testing/requests';
import { ShardBench } from '../testing/shard-bench';
import type { Kind, RequestNode, RequestOf } from './declaration';
import { runAtShard } from './dispatch';
import { declarationOf } from './table';
import { NodeWatches } from './watches/node-watches';

/** Time after which a request has done all that it can do without the test. */
const SETTLE_US = 20_000;
const KEY = '0/a';
const key = Buffer.from(KEY);
/** Timestamp so far above those of the shard, that the shard asks the oracle about a transaction that began then. */
const NOW = 1n << 50n;
const txn = handleOf(NOW, 0);
const sketch = { txn: NOW, writes: { [KEY]: 'new' } };
const page = scanOf(0, '0/', '00', NOW);

let bench: ShardBench;
beforeEach(async () => {
  bench = new ShardBench(2);
  await bench.ask(onePhaseOf(0, { txn: 'first', writes: { [KEY]: 'old' } }));
  bench.clock = NOW;
});

function disputeOf(...subjects: Subject[]): ShardCommand {
  const value = subjects.length === 0 ? undefined : new Dispute(0, new Subjects(subjects)).encode();
  return { kind: 'overwrite', rows: [{ key: DISPUTE_ROW, value }] };
}

const root = spanOfRoot(0, 1);
const [kept, given] = [
  { ...root, end: placeOfKey(key) },
  { ...root, start: placeOfKey(key) },
];
const EVENTS = {
  'a dispute of another key': [disputeOf(keySubject('1/z'))],
  'a dispute': [disputeOf(keySubject(KEY), txnSubject(txn))],
  'a split': [
    { kind: 'split', step: { kind: 'begin', child: 2, kept, given } },
    { kind: 'split', step: { kind: 'commit', child: 2 } },
  ],
} satisfies Record<string, ShardCommand[]>;

interface Case<R = StorageRequest> {
  readonly request: R;
  /** Last wait before the request reads or proposes. */
  readonly wait: 'slice' | 'barrier' | 'oracle';
  /** Kinds of the answer or error: if the rows stay as they are, and after a split. */
  readonly answers: readonly [usual: string, afterSplit: string];
}

const CASES: {
  readonly [K in Kind]: Case<RequestOf<K>> | 'serves no rows' | 'see query.spec.ts' | 'see increments.spec.ts';
} = {
  get: { request: { kind: 'get', shard: 0, keys: [key], wait: true }, wait: 'slice', answers: ['got', 'wrong-shard'] },
  'get-recent': {
    request: { kind: 'get-recent', shard: 0, keys: [key], maxAgeUs: 1 },
    wait: 'barrier',
    answers: ['got-recent', 'wrong-shard'],
  },
  read: { request: readOf(0, [KEY], NOW), wait: 'slice', answers: ['read', 'wrong-shard'] },
  scan: { request: page, wait: 'slice', answers: ['scan', 'wrong-shard'] },
  list: {
    request: { ...page, kind: 'list', otherShards: [], reverse: false, keysOnly: false },
    wait: 'slice',
    answers: ['listed', 'wrong-shard'],
  },
  changes: {
    request: {
      kind: 'changes',
      shard: 0,
      otherShards: [],
      keys: { key, isPrefix: false },
      afterTs: 0n,
      throughTs: NOW,
      keysOnly: false,
    },
    wait: 'slice',
    answers: ['changes', 'wrong-shard'],
  },
  mutate: {
    request: {
      kind: 'mutate',
      shard: 0,
      session: NOW,
      sequence: 1,
      mutations: [{ kind: 'put', key, value: key }],
      wait: false,
    },
    wait: 'oracle',
    answers: ['mutated', 'wrong-shard'],
  },
  'drop-range': {
    request: { kind: 'drop-range', shard: 0, start: page.start, end: page.end, upTo: NOW },
    wait: 'oracle',
    answers: ['range-dropped', 'wrong-shard'],
  },
  prepare: { request: prepareOf(0, sketch), wait: 'oracle', answers: ['prepared', 'conflict'] },
  'commit-one-phase': {
    request: onePhaseOf(0, { ...sketch, txn: 'undated' }),
    wait: 'oracle',
    answers: ['record', 'conflict'],
  },
  // The records of transactions stay with the parent of a split.
  status: { request: { kind: 'status', shard: 0, txn }, wait: 'barrier', answers: ['record', 'record'] },
  decide: { request: decideOf(txn, aborted()), wait: 'oracle', answers: ['record', 'record'] },
  resolve: { request: resolveOf(0, txn, aborted()), wait: 'oracle', answers: ['resolved', 'resolved'] },
  query: 'see query.spec.ts',
  increment: 'see increments.spec.ts',
  survey: 'serves no rows',
  'read-index': 'serves no rows',
  attest: 'serves no rows',
  claim: 'serves no rows',
  release: 'serves no rows',
  hold: 'serves no rows',
  'raise-floor': 'serves no rows',
  digest: 'serves no rows',
  expel: 'serves no rows',
  'show-dispute': 'serves no rows',
  'settle-dispute': 'serves no rows',
  'found-span': 'serves no rows',
  inherit: 'serves no rows',
  identify: 'serves no rows',
  ping: 'serves no rows',
};

/** Runs a request at the leader of shard 0. Returns the kind of its answer or error. */
async function send(request: StorageRequest, work: Work = URGENT): Promise<string> {
  const host = bench.host(0);
  const hosts = new Map([[0, host]]);
  const node: Partial<RequestNode> = {
    replicas: { hosts },
    watches: new NodeWatches(() => hosts, host.parts.ports),
    hostOf: () => host,
  };
  const declaration = declarationOf(request);
  try {
    if ('run' in declaration) return (await runAtShard(host, request, work)).kind;
    return (await declaration.runAtNode(node as RequestNode, request, work, {} as Permit)).kind;
  } catch (error) {
    if (error instanceof SynodError) return error.kind;
    throw error;
  }
}

/** Holds a request in its wait while `event` runs. */
async function answerAfter({ request, wait }: Case, event: () => unknown): Promise<string> {
  let giveSlice!: () => void;
  const slice = new Promise<void>((resolve) => (giveSlice = resolve));
  bench.group(0).barriersHeld = wait === 'barrier';
  bench.oracleHeld = wait === 'oracle';
  const answer = send(request, wait === 'slice' ? { slice: () => slice } : URGENT);
  await bench.time.advance(SETTLE_US);
  expect(await Promise.race([answer, Promise.resolve('waiting')])).toBe('waiting');
  await event();
  giveSlice();
  bench.group(0).release();
  bench.releaseOracle();
  return bench.time.until(answer);
}

function log(commands: readonly ShardCommand[]): Promise<unknown> {
  return bench.time.until(Promise.all(commands.map((command) => bench.host(0).leadership.propose(command))));
}

const cases = Object.values<Case | string>(CASES).filter((each) => typeof each !== 'string');

describe.each(cases)('$request.kind', (each) => {
  it.each([
    ['a dispute of another key', each.answers[0]],
    ['a dispute', 'disputed'],
    ['a split', each.answers[1]],
  ] as const)('after %s during the wait, the answer is %s', async (event, answer) => {
    expect(await answerAfter(each, () => log(EVENTS[event]))).toBe(answer);
  });
});

it.each(cases.filter(({ wait }) => wait !== 'oracle'))(
  '$request.kind fails if the replica is removed during the wait',
  async (each) => {
    expect(await answerAfter(each, () => bench.host(0).rows.retire())).toBe('not-leader');
  },
);

describe.each(cases.filter(({ wait }) => wait === 'oracle'))('$request.kind', ({ request, answers }) => {
  it.each(['a dispute', 'a split'] as const)(
    'the write succeeds if %s directly follows it in the log',
    async (event) => {
      bench.group(0).holding = true;
      const answer = send(request);
      await bench.time.advance(SETTLE_US);
      bench.group(0).release();
      await log(EVENTS[event]);
      expect(await bench.time.until(answer)).toBe(answers[0]);
    },
  );
});

it.each([
  ['opens', disputeOf(), disputeOf(keySubject(KEY))],
  ['is settled', disputeOf(keySubject(KEY)), disputeOf()],
  ['grows into its range', disputeOf(keySubject('1/z')), disputeOf(keySubject('1/z'), keySubject(KEY))],
])('a page fails if a dispute %s while the disk is read', async (_name, before, after) => {
  await log([before]);
  const read = bench.host(0).reads.range(page.start, page.end, NOW);
  read.begin();
  await log([after]);
  expect(() => read.finish(page.start, page.end)).toThrow('is disputed');
});

it('a read that fails on a newly disputed row reports the dispute', async () => {
  const read = bench.host(0).rows.read({ keys: [key] }, async () => {
    await log(EVENTS['a dispute']);
    throw new SynodError('corrupt', 'the row is unreadable');
  });
  await expect(read).rejects.toMatchObject({ kind: 'disputed' });
});

it('a read uses the new rows if a snapshot replaces them during its wait', async () => {
  const host = bench.host(0);
  const installEmptySnapshot = () => host.stateMachine.load(prefixOf(0), new MemoryStore());
  const read = host.reads.read(readOf(0, [KEY], NOW), { slice: () => Promise.resolve().then(installEmptySnapshot) });
  expect(await bench.time.until(read)).toMatchObject({ values: [{ version: 0n }] });
});
