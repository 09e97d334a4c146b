import { invariant } from '@synod/invariant';
import { type AttemptId, type JobView, parseAttemptId, type TaskKind, type TaskView } from '@synod/mapreduce';
import type { SimNode } from '@synod/simulation';
import { SimJournal } from '../../../simulator/src/jobs/sim-master';
import { PlayWorld } from '../engine/play-world';
import type { Stage } from '../engine/stage';
import type { Sighting, Traffic } from '../engine/wire';
import type { NodeView, Point, TaskRow } from '../model/scene';
import type { Command } from '../model/script';
import {
  LINES,
  map,
  MASTER,
  type Pairs,
  pairsText,
  partition,
  PARTITIONS,
  reduce,
  SESSION,
  type ShuffleMessage,
  type ToMaster,
  type ToWorker,
} from './word-count';
import { WordCountMaster } from './word-count-master';
import { WordCountWorker } from './word-count-worker';

const MASTER_PLACE = { x: 50, y: 10 };
const WORKER_PLACES: Readonly<Record<string, Point>> = {
  'worker-1': { x: 15, y: 58 },
  'worker-2': { x: 50, y: 89 },
  'worker-3': { x: 85, y: 58 },
};
const ALL_PAIRS = LINES.flatMap(map);
/** Tasks of the job with their inputs. A map task gets one line, and a reduce task gets the words that hash to its partition. */
const TASKS = [
  ...LINES.map((input, index) => ({ name: taskTitle('map', index), input })),
  ...Array.from({ length: PARTITIONS }, (_, index) => ({
    name: taskTitle('reduce', index),
    input: reduce(partition(ALL_PAIRS, index))
      .map(([word]) => word)
      .join(', '),
  })),
];

/** A word count on one master and three workers. */
export class WordCountStage implements Stage {
  readonly world: PlayWorld;
  readonly checks = ['output-equals-sequential', 'counters-are-exact', 'reduce-after-all-maps'];
  readonly traffic: Traffic = {
    hopMs: 80,
    orderedProtocol: SESSION.name,
    sight: (_, message) => sight(message as ToMaster | ToWorker | ShuffleMessage),
  };
  private readonly master: SimNode<WordCountMaster>;
  private readonly workers: readonly SimNode<WordCountWorker>[];
  private readonly slow = new Set<string>();
  private readonly results = new Map<AttemptId, Pairs>();
  private jobCount = 0;
  /** Latest job and its tasks, as the last running master saw them. */
  private job: JobView | undefined;
  private tasks: readonly TaskView[] = [];

  constructor(seed: number) {
    // The master notices a dead worker before the worker's task looks like a straggler. Each chapter then shows only one mechanism.
    this.world = new PlayWorld(seed, { codec: true, silenceMinUs: 300_000, silenceMaxUs: 400_000 });
    const journal = new SimJournal();
    this.master = this.world.addNode(
      MASTER,
      (ports) => new WordCountMaster(ports, journal, (parts) => this.checkOutput(parts)),
    );
    this.workers = Object.keys(WORKER_PLACES).map((node) =>
      this.world.addNode(
        node,
        (ports, incarnation) =>
          new WordCountWorker({ node, worker: `${node}#${incarnation}` }, ports, {
            isSlow: () => this.slow.has(node),
            finished: (attempt, pairs) => this.results.set(attempt, pairs),
          }),
      ),
    );
  }

  async prepare(): Promise<void> {
    for (const node of this.world.nodes.values()) node.start();
    await this.world.reach(
      'all workers registered',
      () => this.master.host?.scheduler.workers().length === this.workers.length,
    );
  }

  observe(): void {
    const scheduler = this.master.host?.scheduler;
    const job = scheduler?.view(`job-${this.jobCount}`);
    if (scheduler === undefined || job === undefined) return;
    const before = this.job?.job === job.job ? this.job : undefined;
    const tasks = scheduler.tasks(job.job);
    if (job.backupCount > (before?.backupCount ?? 0)) this.world.note({ topic: 'backup', args: {} });
    for (const [at, { kind, index, outputsLost }] of tasks.entries()) {
      const earlier = this.tasks[at];
      if (earlier !== undefined && outputsLost > earlier.outputsLost)
        this.world.note({ topic: 'output-lost', args: { task: taskTitle(kind, index), node: earlier.node } });
    }
    this.job = job;
    if (tasks.length > 0) this.tasks = tasks;
    if (job.outcome === undefined || before?.outcome !== undefined) return;
    invariant(job.outcome.kind === 'succeeded', 'machine-faults-fail-no-job', () => JSON.stringify(job.outcome));
    const { words } = job.counters;
    invariant(words === ALL_PAIRS.length, 'counters-are-exact', () => `${words} words instead of ${ALL_PAIRS.length}`);
    this.world.note({ topic: 'job-done', args: { count: words } });
  }

  view(): ReturnType<Stage['view']> {
    const master = { ...this.world.machine(this.master, 'no-disk'), ...MASTER_PLACE, detail: '' };
    const isIdle = this.master.host?.scheduler.views().every(({ outcome }) => outcome !== undefined) === true;
    return {
      nodes: [master, ...this.workers.map((node) => this.workerView(node))],
      boards: [{ kind: 'tasks', tasks: TASKS.map((task, at) => this.row(task, this.tasks[at])) }],
      commands: isIdle ? [{ verb: 'submit' }] : [],
    };
  }

  perform({ verb, target: node = '' }: Command): void {
    if (verb === 'slow-down' || verb === 'speed-up') {
      this.slow[verb === 'slow-down' ? 'add' : 'delete'](node);
      return this.world.note({ topic: verb, args: { node } });
    }
    this.tasks = [];
    this.world.note({ topic: 'submit', args: {} });
    this.master.host?.submit(`job-${++this.jobCount}`);
  }

  private checkOutput(parts: readonly AttemptId[]): void {
    const output = pairsText(reduce(parts.flatMap((part) => this.results.get(part) ?? [])));
    invariant(output === pairsText(reduce(ALL_PAIRS)), 'output-equals-sequential', () => output);
  }

  private workerView(node: SimNode<WordCountWorker>): NodeView {
    const machine = { ...this.world.machine(node, 'no-disk'), ...(WORKER_PLACES[node.name] as Point) };
    if (node.host === undefined) return { ...machine, detail: '' };
    const [running] = node.host.attempts;
    const detail = running ? `${titleOf(running.order.attempt)} · ${Math.round(100 * node.host.fraction)}%` : '';
    const isSlow = this.slow.has(node.name);
    return {
      ...machine,
      detail,
      marks: isSlow ? ['slow'] : [],
      verbs: [...machine.verbs, isSlow ? 'speed-up' : 'slow-down'],
    };
  }

  private row({ name, input }: (typeof TASKS)[number], task: TaskView | undefined): TaskRow {
    const { state = 'idle', attempts = 0, attempt = '', node = '' } = task ?? {};
    if (state === 'completed')
      return { name, input, state, attempts, nodes: [node], output: pairsText(this.results.get(attempt) ?? []) };
    const runners = this.workers.filter(({ host }) =>
      host?.attempts.some(({ order }) => titleOf(order.attempt) === name),
    );
    const nodes = state === 'idle' ? [] : [...new Set([node, ...runners.map((runner) => runner.name)])];
    return { name, input, state, attempts, nodes, output: '' };
  }
}

function taskTitle(kind: TaskKind, index: number): string {
  return `${kind} ${index + 1}`;
}

/** Returns the title of an attempt's task. */
function titleOf(attempt: AttemptId): string {
  const name = parseAttemptId(attempt);
  return name === undefined ? attempt : taskTitle(name.kind, name.index);
}

function sight(message: ToMaster | ToWorker | ShuffleMessage): Sighting | undefined {
  switch (message.kind) {
    case 'register':
      return { topic: 'register', label: 'register', args: {} };
    case 'assign-map':
    case 'assign-reduce':
      return { topic: message.kind, label: titleOf(message.attempt), args: { task: titleOf(message.attempt) } };
    case 'stop':
      return { topic: 'stop', label: 'stop', args: { task: titleOf(message.attempt) } };
    case 'pairs':
      return {
        topic: 'shuffle',
        label: message.pairs.map(([word]) => word).join(' '),
        args: { task: titleOf(message.reader) },
      };
    case 'report': {
      const { kind, attempt } = message.report;
      const args = { task: titleOf(attempt) };
      if (kind === 'finished') return { topic: 'task-done', label: `${args.task} ✓`, args };
      return kind === 'fetch-failed' ? { topic: 'fetch-failed', label: 'fetch failed', args } : undefined;
    }
    default:
      return undefined;
  }
}
