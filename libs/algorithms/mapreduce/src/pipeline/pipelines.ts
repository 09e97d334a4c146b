import { unreachable } from '@synod/invariant';
import type { JobId } from '../ids';
import {
  keyOf,
  type PipelineEffect,
  type PipelineEntry,
  type PipelineEvent,
  type PipelineGraph,
  type PipelinePayloads,
  type PipelineView,
  type PipelineWrite,
  runningPrefix,
  type StageJobs,
} from './model';
import { type Context, Pipeline } from './pipeline';

/** Limits on the history of finished pipelines. The latest pipeline is always kept. */
export const HISTORY_PIPELINES_MAX = 1_000;
const HISTORY_BYTES_MAX = 16 * 2 ** 20;

export interface PipelinesOptions<P extends PipelinePayloads> {
  /** Journal entries, in any order. */
  readonly journal: Iterable<PipelineEntry<P>>;
  /** Scheduler of the same epoch. It must have replayed its journal, and made no step yet. */
  readonly jobs: StageJobs<P>;
  readonly nowMs: number;
}

type EndedEntry<P extends PipelinePayloads> = PipelineEntry<P> & { kind: 'ended' };

/**
 * All pipelines for one epoch of a master. A state machine without I/O. It runs each stage as an ordinary job of the scheduler.
 * Source: Chambers et al., "FlumeJava", PLDI 2010, §5.
 * Differs from the paper: the master runs the graph, and not the client. The next master replays the journal and continues.
 */
export class Pipelines<P extends PipelinePayloads = PipelinePayloads> {
  private readonly running = new Map<JobId, Pipeline<P>>();
  /** Finished pipelines, oldest first. */
  private readonly history = new Map<JobId, EndedEntry<P> & { readonly bytes: number }>();
  private historyBytes = 0;
  /** Place of each stage's job, for running and finished pipelines. */
  private readonly places = new Map<JobId, { readonly pipeline: JobId; readonly index: number }>();
  private readonly effects: PipelineEffect<P>[] = [];
  private written = 0;
  private readonly context: Context<P>;

  /** Replays the journal. The first `step` returns the effects that resume the pipelines. */
  constructor({ journal, jobs, nowMs }: PipelinesOptions<P>) {
    const emit = (effect: PipelineEffect<P>): void => void this.effects.push(effect);
    this.context = { jobs, emit, put: (entry) => this.put(entry), durable: 0, nowMs };
    for (const entry of inReplayOrder(journal)) this.replay(entry);
    for (const pipeline of this.running.values()) pipeline.resume();
  }

  /** Handles an event. The host carries out all effects before the next step. */
  step(event: PipelineEvent<P>, nowMs: number): readonly PipelineEffect<P>[] {
    this.context.nowMs = nowMs;
    this.handle(event);
    for (const pipeline of this.concernedBy(event)) pipeline?.proceed();
    return this.effects.splice(0);
  }

  /** Returns the ids of all pipelines, running or finished. */
  ids(): JobId[] {
    return [...this.history.keys(), ...this.running.keys()];
  }

  graph(id: JobId): PipelineGraph<P> | undefined {
    return this.running.get(id)?.graph ?? this.history.get(id)?.view;
  }

  view(id: JobId): PipelineView<P> | undefined {
    return this.running.get(id)?.view() ?? this.history.get(id)?.view;
  }

  /** Returns the states of all pipelines: the finished ones in the order of their ends, and then the running ones. */
  views(): PipelineView<P>[] {
    return this.ids().flatMap((id) => this.view(id) ?? []);
  }

  /** Returns up to `SKIPPED_LISTED_MAX` of the records that the stages of a pipeline have skipped. */
  skipped(id: JobId): readonly P['record'][] {
    return this.running.get(id)?.skipped() ?? this.history.get(id)?.skipped ?? [];
  }

  /** Returns the pipeline and the index of the stage that a job runs. */
  placeOf(job: JobId): { readonly pipeline: JobId; readonly index: number } | undefined {
    return this.places.get(job);
  }

  /**
   * Returns the scratch places that must be empty. A deposed master or a late attempt can write into one after its removal, so the host
   * removes them again from time to time. Even a deposed master may do so, because a pipeline never runs again after its release.
   */
  abandonedScratch(): string[] {
    return [...this.history.values()].flatMap(({ view }) => view.scratch ?? []);
  }

  private handle(event: PipelineEvent<P>): void {
    switch (event.kind) {
      case 'tick':
        return;
      case 'journaled':
        this.context.durable = Math.max(this.context.durable, event.position);
        return;
      case 'submit':
        return this.submit(event.graph);
      case 'checked':
        return this.running.get(event.pipeline)?.checked();
      case 'check-failed':
        return this.running.get(event.pipeline)?.decide({ kind: 'failed', cause: event.cause, reason: event.reason });
      case 'cancel':
        return this.running.get(event.pipeline)?.decide({ kind: 'cancelled', reason: event.reason });
      case 'job-ended': {
        const place = this.places.get(event.job);
        return place && this.running.get(place.pipeline)?.noteEnd(place.index);
      }
      case 'released':
        return this.end(event.pipeline, event.remains);
      default:
        return unreachable(event);
    }
  }

  /** Returns the pipelines that may have work after an event. Those that have just written an entry go on at `journaled`. */
  private concernedBy(event: PipelineEvent<P>): Iterable<Pipeline<P> | undefined> {
    if (event.kind === 'tick' || event.kind === 'journaled') return this.running.values();
    if (event.kind === 'submit') return [this.running.get(event.graph.pipeline)];
    return event.kind === 'checked' ? [this.running.get(event.pipeline)] : [];
  }

  private replay(entry: PipelineEntry<P>): void {
    if (entry.kind === 'ended') return this.remember(entry);
    if (entry.kind !== 'submitted') return this.running.get(entry.pipeline)?.apply(entry);
    // The previous master may have stopped between ending a pipeline and erasing the pipeline's other entries.
    if (this.history.has(entry.pipeline)) this.write({ kind: 'erase', prefix: runningPrefix(entry.pipeline) });
    else this.add(entry.graph, entry.atMs);
  }

  private submit(graph: PipelineGraph<P>): void {
    const { pipeline } = graph;
    const { nowMs: atMs, emit } = this.context;
    if (this.history.has(pipeline)) return emit({ kind: 'accepted', pipeline });
    if (!this.running.has(pipeline)) this.add(graph, atMs).record({ kind: 'submitted', pipeline, graph, atMs });
    this.running.get(pipeline)?.awaitAcceptance();
  }

  private add(graph: PipelineGraph<P>, atMs: number): Pipeline<P> {
    const pipeline = new Pipeline(graph, atMs, this.context);
    this.running.set(graph.pipeline, pipeline);
    this.placeStages(graph);
    return pipeline;
  }

  private end(id: JobId, remains: P['remains'] | undefined): void {
    const pipeline = this.running.get(id);
    if (pipeline?.isReleasing !== true) return;
    const entry = {
      kind: 'ended',
      pipeline: id,
      view: pipeline.endedView(remains),
      skipped: pipeline.skipped(),
    } as const;
    this.running.delete(id);
    this.remember(entry);
    this.put(entry);
    this.write({ kind: 'erase', prefix: runningPrefix(id) });
    // Clients need not wait for the new entry: the outcome follows from entries that were durable before the release began.
    this.context.emit({ kind: 'ended', pipeline: id });
    this.evictOldest();
  }

  private remember(entry: EndedEntry<P>): void {
    const bytes = JSON.stringify(entry).length;
    this.history.set(entry.pipeline, { ...entry, bytes });
    this.historyBytes += bytes;
    this.placeStages(entry.view);
  }

  private evictOldest(): void {
    const { history } = this;
    for (const { pipeline, view, bytes } of history.values()) {
      if (history.size === 1 || (history.size <= HISTORY_PIPELINES_MAX && this.historyBytes <= HISTORY_BYTES_MAX))
        return;
      history.delete(pipeline);
      this.historyBytes -= bytes;
      for (const { job } of view.stages) this.places.delete(job);
      this.write({ kind: 'erase', prefix: `${pipeline}/` });
      this.context.emit({ kind: 'evicted', pipeline });
    }
  }

  private placeStages({ pipeline, stages }: PipelineGraph<P>): void {
    for (const [index, { job }] of stages.entries()) this.places.set(job, { pipeline, index });
  }

  private put(entry: PipelineEntry<P>): number {
    return this.write({ kind: 'put', key: keyOf(entry), entry });
  }

  private write(write: PipelineWrite<P>): number {
    this.context.emit({ kind: 'journal', position: ++this.written, write });
    return this.written;
  }
}

const REPLAY_ORDER = { ended: 0, submitted: 1, stage: 2, decided: 3 } as const;

/** Sorts entries so that each comes after those that it depends on, and pipelines stay in chronological order. */
function inReplayOrder<P extends PipelinePayloads>(entries: Iterable<PipelineEntry<P>>): PipelineEntry<P>[] {
  const timeOf = (entry: PipelineEntry<P>): number => {
    if (entry.kind === 'ended') return entry.view.submittedMs + entry.view.elapsedMs;
    return entry.kind === 'submitted' ? entry.atMs : 0;
  };
  return [...entries].sort((a, b) => REPLAY_ORDER[a.kind] - REPLAY_ORDER[b.kind] || timeOf(a) - timeOf(b));
}
