import { createHook } from 'node:async_hooks';
import { randomBytes } from 'node:crypto';
import { type LogFields, type Span, traceContext } from '@synod/runtime';
import { SpanTracer } from '../span-tracer';
import { STEP_LIMITS, StepBook } from './step-book';
import { type Listener, tellStory } from './story';

/** Node with a clock that only the test moves. */
function aNode(node: string, { wallMs = 1_000_000, limits = {}, isClient = false } = {}) {
  const time = { us: 0 };
  const lines: (LogFields & { message: string })[] = [];
  const clock = { monotonicUs: () => time.us, wallMs: () => wallMs + time.us / 1_000 };
  const log = { info: (message: string, fields?: LogFields) => void lines.push({ ...fields, message }) };
  const book = new StepBook(
    { clock, log, isClient, random: { below: () => 0, bytes: randomBytes } },
    { ...STEP_LIMITS, ...limits },
  );
  const tracer = new SpanTracer(book);
  return {
    node,
    time,
    lines,
    tracer,
    book,
    enter: (id: string, name = 'entry') => tracer.resume(traceContext(undefined, id), name, {}, 'server') as Span,
    serve: (call: Span, name: string) => tracer.resume(call.traceparent, name, {}, 'server') as Span,
  };
}
type Node = ReturnType<typeof aNode>;

const storyOf = (id: string, nodes: Node[], listener?: Listener) =>
  tellStory(
    nodes.map(({ node, book }) => ({ node, ...book.stepsOf(id) })),
    listener,
  );
const outline = (id: string, nodes: Node[], listener?: Listener) =>
  storyOf(id, nodes, listener).steps.map(({ depth, node, name }) => `${' '.repeat(depth)}${node} ${name}`);

function call(parent: Span, server: Node, name: string, inside: (span: Span) => void = () => undefined): void {
  const client = parent.child(name, { 'server.address': server.node, 'server.port': 1 }, 'client');
  const served = server.serve(client, name);
  inside(served);
  served.end();
  client.end();
}

describe('order', () => {
  it('steps follow their causes, although the clocks disagree by an hour', () => {
    const [a, early, late] = [aNode('a'), aNode('early', { wallMs: 0 }), aNode('late', { wallMs: 3_600_000 })];
    const entry = a.enter('t');
    call(entry, late, 'first', (span) => call(span, early, 'nested'));
    call(entry, early, 'second');
    entry.end();
    expect(outline('t', [early, late, a])).toEqual(['a entry', ' late first', '  early nested', ' early second']);
  });

  it("the calls of one client keep its order, although the story lacks the client's steps", () => {
    const [client, early, late] = [
      aNode('c', { isClient: true }),
      aNode('early', { wallMs: 0 }),
      aNode('late', { wallMs: 9e6 }),
    ];
    const root = client.enter('t');
    for (const server of [late, early, late]) call(root, server, 'call');
    expect(outline('t', [early, late])).toEqual(['late call', 'early call', 'late call']);
  });

  it('a call shows both ends if its caller has missed the answer', () => {
    const [a, b] = [aNode('a'), aNode('b')];
    const client = a.enter('t').child('call', {}, 'client');
    b.serve(client, 'call').end();
    client.end('outcome-unknown');
    expect(outline('t', [a, b])).toEqual(['a entry', ' a call', '  b call']);
  });

  it('a line has the node, the duration and the indented sentence', () => {
    const a = aNode('node-1');
    const entry = a.enter('t', 'KV/Put');
    const barrier = entry.child('paxos.read-barrier', { 'synod.group': 'g' });
    a.time.us = 1_250;
    barrier.end('not-leader');
    expect(storyOf('t', [a]).lines).toEqual([
      'node-1  running  serves KV/Put',
      'node-1   1.3 ms    makes sure that it still leads g, and fails: not-leader',
    ]);
  });
});

it("a job's calls to other services are counted, unless the story is asked for in full", () => {
  const [worker, store] = [aNode('w'), aNode('s')];
  const attempt = worker.enter('t', 'job.reduce');
  attempt.child('job.shuffle').end();
  call(attempt, store, 'commit', (span) => span.child('paxos.propose').end());
  expect(outline('t', [worker, store])).toEqual(['w job.reduce', ' w job.shuffle']);
  expect(storyOf('t', [worker, store]).steps[0]?.text).toMatch(/ \(2 steps in other services\)$/);
  expect(outline('t', [worker, store], { inFull: true })).toHaveLength(4);
});

describe('batches', () => {
  it('shared work appears in the story of each traced caller, and names the size of the batch', async () => {
    const [a, b] = [aNode('a'), aNode('b')];
    const callers = [a.enter('one'), undefined, a.enter('two'), a.enter('one')].map((span) => ({ span }));
    await a.tracer.shared(callers, async () => call(a.tracer.active() as Span, b, 'shared'));
    expect(outline('two', [a, b])).toEqual(['a entry', ' a batch', '  b shared']);
    expect(outline('one', [a, b])).toEqual(['a entry', ' a batch', '  b shared', 'a entry', ' a batch.joined']);
    expect(storyOf('two', [a, b]).steps[1]?.text).toBe('does the following once, for a batch of 4 requests');
    expect(b.lines.map(({ traceId }) => traceId)).toEqual(['one', 'two']);
  });

  it('the requests of one call are no batch to its story', async () => {
    const a = aNode('a');
    const span = a.enter('t');
    await a.tracer.shared([{ span }, { span }], async () => a.tracer.active()?.child('inner').end());
    expect(outline('t', [a])).toEqual(['a entry', ' a inner']);
  });

  it('a story that finds no room in a batch says so', async () => {
    const idOf = (index: number): string => String(index).padStart(63, 't');
    const a = aNode('a');
    const callers = Array.from({ length: 65 }, (_, index) => ({ span: a.enter(idOf(index)) }));
    await a.tracer.shared(callers, async () => undefined);
    expect([63, 64].map((index) => storyOf(idOf(index), [a]).droppedSteps)).toEqual([0, 1]);
  });
});

describe('gaps', () => {
  it('a story names a silent node, and a server whose steps are gone', () => {
    const [a, b] = [aNode('a'), aNode('b')];
    call(a.enter('t'), b, 'call');
    const story = tellStory([
      { node: 'a', ...a.book.stepsOf('t') },
      { node: 'c', error: 'unavailable' },
    ]);
    expect(story.silentNodes).toEqual(['c']);
    expect(story.notes).toEqual([expect.stringMatching(/^c did not answer/), 'the steps at b:1 are missing']);
  });

  it('the steps that a dead node has caused stand below a placeholder', () => {
    const [dead, b] = [aNode('dead'), aNode('b')];
    const entry = dead.enter('t');
    for (const name of ['first', 'second']) call(entry, b, name);
    b.enter('t', 'outside');
    expect(outline('t', [b]).filter((line) => line !== 'b outside')).toEqual(['? lost', ' b first', ' b second']);
    expect(outline('t', [b])).toContain('b outside');
  });

  it('above the rate, new calls go untraced, while admitted calls finish their steps', () => {
    const a = aNode('a', { limits: { burst: 10, reserve: 4, perSecond: 2 } });
    const entries = Array.from({ length: 9 }, () => a.enter('t') as Span | undefined);
    expect(entries.filter((span) => span !== undefined)).toHaveLength(6);
    entries[0]?.child('paxos.chosen').end();
    expect(storyOf('t', [a])).toMatchObject({ droppedSteps: 3, notes: [expect.stringContaining('at least 3 steps')] });
    expect(outline('t', [a])).toContain(' a paxos.chosen');
    a.time.us += 1_000_000;
    expect([a.enter('u'), a.enter('u')].map((span) => span !== undefined)).toEqual([true, false]);
  });

  it('a long story keeps room for its end', () => {
    const a = aNode('a', { limits: { perStory: 10, reserve: 2 } });
    const job = a.enter('t');
    for (let n = 0; n < 50; n++) job.child('job.attempt', {}, 'client').end('lost');
    job.child('job.commit').end();
    expect(outline('t', [a])).toHaveLength(9);
    expect(outline('t', [a]).at(-1)).toBe(' a job.commit');
    expect(a.tracer.within(job.child('dropped', {}, 'client'), () => a.tracer.active())).toBeUndefined();
  });

  it('a node forgets its oldest stories, and only those stories are told so', () => {
    const [a, b] = [aNode('a'), aNode('b', { limits: { kept: 3 } })];
    for (const id of ['t0', 't1', 't2', 't3']) {
      for (const { time } of [a, b]) time.us += 10_000;
      b.serve(a.enter(id), 'served').end();
    }
    expect(storyOf('t0', [a, b]).notes).toEqual([expect.stringContaining('may be missing from b')]);
    expect(storyOf('t1', [a, b]).notes).toEqual([]);
    expect(b.book.stepsOf('t0').steps).toEqual([]);
  });

  it('a flood of ids cannot grow the count of dropped steps, and the loss still shows', () => {
    const [a, b] = [aNode('a'), aNode('b', { limits: { burst: 0, counted: 2 } })];
    const entry = a.enter('t');
    b.time.us += 1_000;
    b.serve(entry, 'served');
    for (const id of ['x', 'y']) b.enter(id);
    expect(storyOf('t', [a, b])).toMatchObject({ droppedSteps: 0, notes: [expect.stringContaining('missing from b')] });
  });

  it('a very long story loses its deepest steps', () => {
    const nodes = ['a', 'b', 'c'].map((name) => aNode(name));
    for (const node of nodes) {
      const entry = node.enter('t');
      for (let n = 0; n < 1_900; n++) entry.child('inner').end();
    }
    const { steps, droppedSteps } = storyOf('t', nodes);
    expect([steps.length, droppedSteps, steps.filter(({ depth }) => depth === 0).length]).toEqual([5_000, 703, 3]);
  });
});

describe('users', () => {
  function twoUsers() {
    const [a, b] = [aNode('a'), aNode('b')];
    for (const user of ['ann', 'bob']) {
      const entry = a.enter('t', user);
      entry.identify(user);
      entry.identify('eve');
      call(entry, b, `for-${user}`);
    }
    return [a, b];
  }

  it('each user sees their own calls under a shared id, and an operator sees all', () => {
    const nodes = twoUsers();
    expect(outline('t', nodes, { user: 'bob' })).toEqual(['a bob', ' b for-bob']);
    expect(outline('t', nodes, { user: 'eve' })).toEqual([]);
    expect(outline('t', nodes)).toHaveLength(4);
  });

  it("a caller who claims to have caused another user's step does not see it", () => {
    const [a, b] = twoUsers() as [Node, Node];
    const callerSteps = a.book.stepsOf('t').steps.map((step) => ({ ...step, user: 'eve' }));
    expect(outline('t', [b], { user: 'eve', callerSteps }).filter((line) => !line.includes('client'))).toEqual([]);
  });
});

describe('a tracer', () => {
  it.each(['a b', 'x'.repeat(65), 't@nonsense', 't,', `${'t,'.repeat(3_000)}t`, 't\n'])(
    'ignores the context %j',
    (context) => {
      expect(aNode('a').tracer.resume(`;${context}`, 'served')).toBeUndefined();
    },
  );

  it("keeps a user's text short and harmless", () => {
    const a = aNode('a');
    a.enter('t')
      .child('job', { 'synod.job': 'j', 'synod.program': `\u001b[2J\n\u202e${'x'.repeat(1e4)}` })
      .end();
    expect(a.lines[0]?.message).toMatch(/^runs job j \(\uFFFD\[2J\uFFFD\uFFFDx{194}…\)$/);
  });

  it('logs a proposal before its votes, and every other step at its end', () => {
    const a = aNode('a');
    const entry = a.enter('t');
    const proposal = entry.child('paxos.propose');
    proposal.child('paxos.accept').end();
    for (const span of [proposal, entry]) span.end();
    expect(a.lines.map(({ step }) => step)).toEqual(['paxos.propose', 'paxos.accept', 'entry']);
  });

  it('stops tracking promises when its last span has ended', async () => {
    const { tracer, enter } = aNode('a');
    const storesOnNewResource = (): number => {
      let resource = {};
      const hook = createHook({ init: (_id, _type, _trigger, made) => void (resource = made) }).enable();
      clearImmediate(setImmediate(() => undefined));
      hook.disable();
      return Object.getOwnPropertySymbols(resource).length;
    };
    const before = storesOnNewResource();
    await enter('t').during(async () => expect(tracer.isTracing).toBe(true));
    expect(tracer.isTracing).toBe(false);
    expect(storesOnNewResource()).toBe(before);
  });
});
