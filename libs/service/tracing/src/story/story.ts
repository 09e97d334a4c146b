// A story is told in five stages.
//   1. order   each step goes below its cause, or below a placeholder if that is lost
//   2. hide    a user keeps only the steps of their own calls
//   3. fold    the two ends of a call become one step
//   4. sum up  the calls that a job makes are only counted
//   5. cut     the deepest steps of a very long story go
import type { traceV1 } from '@synod/messages';
import { type Branch, causalOrder } from './causal-order';
import { NODE_MARK } from './step';
import { addressIn, count } from './step-words';

/** Limits of a story, which keep it within one gRPC message. */
export const STEPS_MAX = 5_000;
const DEPTH_MAX = 64;
/** Name of the node for the steps that the caller has recorded itself. */
const CALLER = 'client';

const LOST: traceV1.RecordedStep__Output = {
  id: '',
  parentId: '',
  name: 'lost',
  kind: '',
  text: 'a node whose steps are missing has caused the following',
  startMs: 0,
  durationMs: 0,
  running: false,
  failure: '',
  attributes: {},
  user: '',
};

export type Story = Omit<traceV1.GetStoryResponse__Output, 'traceId'>;
type ToldStep = traceV1.Step__Output;

/** Answer of one node, or the kind of error that came instead. */
export type NodeSteps = { readonly node: string } & (traceV1.GetStepsResponse__Output | { readonly error: string });

export interface Listener {
  /** User who may see only the steps of their own calls; undefined for all steps. */
  readonly user?: string | undefined;
  readonly callerSteps?: readonly traceV1.RecordedStep__Output[];
  /** Whether to show the calls that a job makes to other services. */
  readonly inFull?: boolean;
}

/** Joins the steps of all nodes to one story. */
export function tellStory(
  nodes: readonly NodeSteps[],
  { user, callerSteps = [], inFull = false }: Listener = {},
): Story {
  const answers = nodes.filter((node) => 'steps' in node);
  const silent = nodes.filter((node) => 'error' in node);
  const own = callerSteps.map((step) => ({ node: CALLER, step, children: [] }));
  const recorded = answers.flatMap(({ node, steps }) => steps.map((step) => ({ node, step, children: [] })));
  const known = new Set([...own, ...recorded].map(({ step }) => step.id));
  const visible = belowLostSteps(visibleTo(user, causalOrder([...own, ...recorded]), new Set(own)), known);
  const unanswered = new Set<string>();
  const roots = visible.map((root) => folded(root, unanswered));
  const all = flatten(inFull ? roots : roots.map(summedUp));
  const steps = shallowest(all);
  const dropped = answers.filter(({ droppedSteps }) => droppedSteps > 0);
  const startMs = Math.min(...visible.map(({ step }) => step.startMs));
  const forgetful = answers.filter(({ completeSinceMs }) => completeSinceMs > startMs).map(({ node }) => node);
  const cutCount = all.length - steps.length;
  const notes = [
    steps.length === 0 &&
      'no node has a step with this id; a node keeps only its newest steps, and a client passes no id above its limits',
    ...silent.map(({ node, error }) => `${node} did not answer (${error}), so any steps of it are missing`),
    unanswered.size > 0 && `the steps at ${[...unanswered].join(', ')} are missing`,
    ...dropped.map(
      ({ node, droppedSteps }) => `${node} has dropped at least ${count(droppedSteps, 'step')}, because of its limits`,
    ),
    forgetful.length > 0 && `steps may be missing from ${forgetful.join(', ')}, after a restart or many newer steps`,
    cutCount > 0 && `the story is too long, so its ${count(cutCount, 'deepest step')} are left out`,
  ];
  return {
    lines: linesOf(steps),
    notes: notes.filter((note) => note !== false),
    steps,
    silentNodes: silent.map(({ node }) => node),
    droppedSteps: dropped.reduce((sum, { droppedSteps }) => sum + droppedSteps, cutCount),
  };
}

/**
 * Returns the trees that a user may see. Invariant `story-is-for-its-caller`: only a step that a node has attributed to the user reveals
 * its children. The caller's own steps reveal nothing, because the caller chooses their ids.
 */
function visibleTo(user: string | undefined, roots: readonly Branch[], own: ReadonlySet<Branch>): Branch[] {
  const visit = (branch: Branch, isOwned: boolean, depth: number): Branch[] => {
    // Only a forged context gives such a chain.
    if (depth > DEPTH_MAX) return [];
    const reveals = isOwned || (!own.has(branch) && branch.step.user === user);
    const children = branch.children.flatMap((child) => visit(child, reveals, depth + 1));
    return reveals || own.has(branch) ? [{ ...branch, children }] : children;
  };
  return roots.flatMap((root) => visit(root, user === undefined, 0));
}

/** Puts the roots whose cause a node has lost below one placeholder for each such node. They would else look like calls from outside. */
function belowLostSteps(roots: readonly Branch[], known: ReadonlySet<string>): Branch[] {
  const placeholders = new Map<string, Branch>();
  return roots.flatMap((root) => {
    const { parentId, startMs } = root.step;
    if (!parentId.startsWith(NODE_MARK) || known.has(parentId)) return [root];
    const [process = ''] = parentId.split('.');
    if (placeholders.get(process)?.children.push(root)) return [];
    const step = { ...LOST, startMs };
    const placeholder = { node: '?', step, children: [root] };
    placeholders.set(process, placeholder);
    return [placeholder];
  });
}

/** Step with its start, relative to the start of its cause. */
interface Placed extends Branch {
  readonly children: Placed[];
  readonly afterMs: number;
}

/**
 * Replaces each call by the step of its server, unless the caller saw another result.
 * @param unanswered collects the servers that have answered a call, but have no step for it
 */
function folded(branch: Branch, unanswered: Set<string>, cause?: Branch): Placed {
  const { step } = branch;
  const afterMs = cause === undefined ? 0 : delayOf(branch, cause);
  const children = branch.children.map((child) => folded(child, unanswered, branch));
  const [served] = children;
  if (step.kind === 'client' && served === undefined && step.failure === '' && !step.running) {
    const server = addressIn(step.attributes) ?? step.attributes['synod.worker'];
    if (server !== undefined) unanswered.add(server);
  }
  const isOneCall = step.kind === 'client' && children.length === 1 && served?.step.kind === 'server';
  if (isOneCall && (served.step.failure === '') === (step.failure === ''))
    return { ...served, afterMs: afterMs + served.afterMs };
  return { ...branch, children, afterMs };
}

/** Returns the time from the start of its cause to the start of a step, without comparing the clocks of two nodes. */
function delayOf({ node, step }: Branch, cause: Branch): number {
  const delayMs =
    node === cause.node ? step.startMs - cause.step.startMs : (cause.step.durationMs - step.durationMs) / 2;
  return Math.max(0, delayMs);
}

/** Leaves out the calls below the steps of a job. They are many, and would hide its splits, attempts and commit. */
function summedUp(placed: Placed): Placed {
  const ofJob = ({ step }: Placed): boolean => step.name.startsWith('job.');
  const sizeOf = (trees: readonly Placed[]): number =>
    trees.reduce((sum, { children }) => sum + 1 + sizeOf(children), 0);
  const { step, children } = placed;
  const calls = ofJob(placed) ? children.filter((child) => !ofJob(child)) : [];
  if (calls.length === 0) return { ...placed, children: children.map(summedUp) };
  const text = `${step.text} (${count(sizeOf(calls), 'step')} in other services)`;
  return { ...placed, step: { ...step, text }, children: children.filter(ofJob).map(summedUp) };
}

/** Lists the steps in reading order. Each root follows the end of the root before it. */
function flatten(roots: readonly Placed[]): ToldStep[] {
  const steps: ToldStep[] = [];
  const visit = ({ node, step, children, afterMs }: Placed, depth: number, causeMs: number): void => {
    const { name, text, durationMs, running, failure, attributes } = step;
    const offsetMs = Math.round((causeMs + afterMs) * 1_000) / 1_000;
    steps.push({ depth, node, name, text, offsetMs, durationMs, running, failure, attributes });
    for (const child of children) visit(child, depth + 1, offsetMs);
  };
  let endMs = 0;
  for (const root of roots) {
    visit(root, 0, endMs);
    endMs += root.afterMs + root.step.durationMs;
  }
  return steps;
}

function shallowest(steps: readonly ToldStep[]): ToldStep[] {
  const kept = new Set(steps.toSorted((a, b) => a.depth - b.depth).slice(0, STEPS_MAX));
  return steps.filter((step) => kept.has(step));
}

function linesOf(steps: readonly ToldStep[]): string[] {
  const durations = steps.map(({ durationMs, running }) => (running ? 'running' : `${durationMs.toFixed(1)} ms`));
  const nodeWidth = Math.max(...steps.map(({ node }) => node.length));
  const durationWidth = Math.max(...durations.map(({ length }) => length));
  return steps.map(
    ({ node, depth, text }, index) =>
      `${node.padEnd(nodeWidth)}  ${durations[index]?.padStart(durationWidth)}  ${'  '.repeat(depth)}${text}`,
  );
}
