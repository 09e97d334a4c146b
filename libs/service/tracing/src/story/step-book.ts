import type { traceV1 } from '@synod/messages';
import type { Clock, Log, Random, SpanAttributes, SpanKind } from '@synod/runtime';
import { CLIENT_MARK, NODE_MARK, type Parents, parentsIn, Step, STORIES_LENGTH_MAX } from './step';
import { wordsOf } from './step-words';

/** Limits of one process. A step of several stories counts once for each. */
export const STEP_LIMITS = {
  perSecond: 500,
  /** Steps that may begin at once after a quiet time. */
  burst: 2_000,
  perStory: 2_000,
  /** Part of `burst` and `perStory` that calls may not use, so that admitted calls can still tell their votes and decisions. */
  reserve: 500,
  /** Steps in memory, of about 1 KiB each. Above this, the story that has been silent for longest is forgotten. */
  kept: 10_000,
  /** Stories whose dropped steps are counted. */
  counted: 1_000,
};

/** Steps that announce what their children do. Each is logged before its first child, and once more only if it fails. */
const OPENING = new Set(['paxos.propose', '2pc.commit', 'job']);

export interface BookPorts {
  readonly clock: Clock;
  readonly random: Random;
  /** Log that gets a line for each step. */
  readonly log: Pick<Log, 'info'>;
  /** Whether the process is a client, which nobody else can ask for its steps. */
  readonly isClient?: boolean;
}

/** Newest steps of one process, by story. Each method that starts a step returns undefined if a limit has dropped it. */
export class StepBook {
  /** Steps by story. The story with the newest step comes last. */
  private readonly stories = new Map<string, Step[]>();
  private readonly dropped = new Map<string, number>();
  private keptCount = 0;
  private completeSinceMs: number;
  /** Number of steps that may begin now, as of `refilledUs`. */
  private credit: number;
  private refilledUs: number;
  /** First part of all step ids. It is drawn at the first step, so that an unused book changes no simulated run. */
  private origin: string | undefined;
  private nextNumber = 1;

  constructor(
    private readonly ports: BookPorts,
    private readonly limits = STEP_LIMITS,
  ) {
    this.completeSinceMs = ports.clock.wallMs();
    this.credit = limits.burst;
    this.refilledUs = ports.clock.monotonicUs();
  }

  /** Starts a step below a step of another process. Ignores a malformed context. */
  resume(context: string, name: string, attributes: SpanAttributes, kind?: SpanKind): Step | undefined {
    const parents = parentsIn(context);
    const step = parents && this.begin(parents, name, attributes, kind);
    if (step !== undefined) step.isEntry = true;
    return step;
  }

  below(parent: Step, name: string, attributes: SpanAttributes, kind?: SpanKind): Step | undefined {
    if (!parent.isLogged && OPENING.has(parent.name)) this.log(parent);
    return this.begin(new Map(parent.storyIds.map((story) => [story, parent.id])), name, attributes, kind);
  }

  /**
   * Starts the step of work that a batch shares. In each story it stands below the first caller. Later callers of the same story get a
   * step that refers to it.
   * @param size number of calls in the batch, traced or not
   */
  shared(callers: readonly Step[], size: number): Step | undefined {
    const attributes = { 'synod.batch': size };
    const parents = new Map<string, string>();
    let room = STORIES_LENGTH_MAX;
    for (const { id, storyIds } of callers) {
      const told = storyIds.filter((story) => parents.has(story));
      const referring = this.begin(new Map(told.map((story) => [story, id])), 'batch.joined', attributes);
      if (referring !== undefined) this.end(referring);
      for (const story of storyIds.filter((each) => !parents.has(each))) {
        room -= story.length + 1;
        if (room >= 0) parents.set(story, id);
        else this.countDropped(story);
      }
    }
    return this.begin(parents, 'batch', attributes);
  }

  end(step: Step, failure?: string): void {
    step.durationUs = this.ports.clock.monotonicUs() - step.start.monotonicUs;
    step.failure = failure;
    if (!step.isLogged || failure !== undefined) this.log(step);
  }

  /** Returns this process's part of a story. */
  stepsOf(story: string): traceV1.GetStepsResponse__Output {
    const nowUs = this.ports.clock.monotonicUs();
    const steps = (this.stories.get(story) ?? []).map((step) => ({
      id: step.id,
      parentId: step.parents.get(story) ?? '',
      name: step.name,
      kind: step.kind ?? '',
      text: wordsOf(step),
      startMs: step.start.wallMs,
      durationMs: millisecondsOf(step.durationUs ?? nowUs - step.start.monotonicUs),
      running: step.durationUs === undefined,
      failure: step.failure ?? '',
      attributes: { ...step.attributes },
      user: step.user ?? '',
    }));
    return { steps, droppedSteps: this.dropped.get(story) ?? 0, completeSinceMs: this.completeSinceMs };
  }

  private begin(wanted: Parents, name: string, attributes: SpanAttributes, kind?: SpanKind): Step | undefined {
    const { clock, random, isClient = false } = this.ports;
    const start = { wallMs: clock.wallMs(), monotonicUs: clock.monotonicUs() };
    this.refill(start.monotonicUs);
    const reserve = kind === undefined ? 0 : this.limits.reserve;
    const parents = new Map([...wanted].filter(([story]) => this.admit(story, reserve)));
    if (parents.size === 0) return undefined;
    this.origin ??= (isClient ? CLIENT_MARK : NODE_MARK) + random.bytes(6).toString('hex');
    const step = new Step(`${this.origin}.${this.nextNumber++}`, parents, name, kind, start);
    step.set(attributes);
    for (const story of parents.keys()) this.keep(story, step);
    return step;
  }

  private refill(nowUs: number): void {
    const { burst, perSecond } = this.limits;
    this.credit = Math.min(burst, this.credit + ((nowUs - this.refilledUs) * perSecond) / 1e6);
    this.refilledUs = nowUs;
  }

  /** Takes the credit for one more step of a story, or counts the step as dropped. */
  private admit(story: string, reserve: number): boolean {
    const room = Math.min(this.credit, this.limits.perStory - (this.stories.get(story)?.length ?? 0));
    const hasRoom = room - reserve >= 1;
    if (hasRoom) this.credit--;
    else this.countDropped(story);
    return hasRoom;
  }

  private countDropped(story: string): void {
    const { dropped } = this;
    dropped.set(story, (dropped.get(story) ?? 0) + 1);
    for (const oldest of dropped.keys()) {
      if (dropped.size <= this.limits.counted) break;
      dropped.delete(oldest);
      this.completeSinceMs = this.ports.clock.wallMs();
    }
  }

  private keep(story: string, step: Step): void {
    const { stories } = this;
    const steps = stories.get(story) ?? [];
    steps.push(step);
    stories.delete(story);
    stories.set(story, steps);
    this.keptCount++;
    for (const [oldest, forgotten] of stories) {
      if (this.keptCount <= this.limits.kept) break;
      stories.delete(oldest);
      this.keptCount -= forgotten.length;
      this.completeSinceMs = Math.max(this.completeSinceMs, (forgotten.at(-1)?.start.wallMs ?? 0) + 1);
    }
  }

  private log(step: Step): void {
    step.isLogged = true;
    const { name, durationUs, failure, attributes } = step;
    const durationMs = durationUs === undefined ? undefined : millisecondsOf(durationUs);
    const words = wordsOf(step);
    for (const traceId of step.parents.keys())
      this.ports.log.info(words, { ...attributes, traceId, step: name, durationMs, failure });
  }
}

function millisecondsOf(us: number): number {
  return Math.round(us) / 1_000;
}
