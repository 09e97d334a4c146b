import { crc32 } from '@synod/runtime';
import { SeedFailure } from '@synod/simulation';
import type { Step } from '../chapters/tour';
import type { Frame, Scene, TourState, Violation } from '../model/scene';
import { type Action, type Command, endsOf, linkName, RUN_MS_MAX, STEP_MS_MAX, TICK_MS } from '../model/script';
import type { Stage } from './stage';

/** Maximum number of recent events that a frame carries. */
const NOTES_SHOWN = 150;

/** Condition for pausing a run: never, at the end of a tour step, or at any recorded event. */
export type Pause = 'never' | 'step' | 'note';

/** Recorded state at one tick. */
interface Moment {
  readonly scene: Scene;
  readonly noteCount: number;
  readonly tour: TourState;
  readonly digest: string;
}

/** One simulation, with a recording of every tick so far. The simulation only moves forward; the recording serves the past. */
export class Run {
  /** Actions that have been carried out. */
  readonly actions: Action[] = [];
  private readonly moments: Moment[] = [];
  private sceneJson = '';
  private tour: TourState = { begun: 0, step: 'reached' };
  private stepBegan = { atMs: 0, noteCount: 0 };
  private violation: Violation | undefined;

  private constructor(
    private readonly stage: Stage,
    private readonly steps: readonly Step[],
  ) {}

  /** Prepares the simulated system, and records its initial state. */
  static async start(stage: Stage, steps: readonly Step[]): Promise<Run> {
    const run = new Run(stage, steps);
    await stage.prepare();
    stage.world.wire.traffic = stage.traffic;
    stage.world.after(0, () => run.tick());
    await run.simulate(() => run.nowMs === 0);
    return run;
  }

  /** Time of the latest recorded tick. */
  get nowMs(): number {
    return this.stage.world.nowMs;
  }

  /** Whether the run cannot go on, because an invariant is broken or the time is up. */
  get ended(): boolean {
    return this.violation !== undefined || this.nowMs >= RUN_MS_MAX;
  }

  /** Carries out an action at the current tick. Ignores a command that is not on offer, such as the restart of a running node. */
  act(action: Action): void {
    this.actions.push(action);
    this.stage.world.after(0, () => (action.verb === 'next' ? this.beginStep() : this.perform(action)));
  }

  /** Simulates until `condition` holds or the run ends. */
  async simulate(condition: () => boolean): Promise<void> {
    if (this.ended) return;
    try {
      await this.stage.world.run(() => this.ended || condition(), 2 * RUN_MS_MAX * 1_000);
    } catch (error) {
      if (!(error instanceof SeedFailure)) throw error;
      const detail = error.cause instanceof Error ? error.cause.message : String(error.cause);
      this.violation = { invariant: error.invariant, detail };
      this.stage.world.note({ topic: 'violation', args: { invariant: error.invariant } });
      this.stage.world.nowMs += TICK_MS;
      this.record(this.scene());
    }
  }

  /** Reports whether the event that `pause` names happened at a recorded tick. */
  pausesAt(atMs: number, pause: Pause): boolean {
    if (pause === 'never' || atMs === 0) return false;
    const [before, now] = [this.moment(atMs - TICK_MS), this.moment(atMs)];
    const stepEnded = now.tour.step !== 'running' && now.tour !== before.tour;
    return stepEnded || (pause === 'note' && now.noteCount > before.noteCount);
  }

  /** Returns the frame of a recorded tick. */
  frame(atMs: number, paused: boolean): Frame {
    const { scene, noteCount, tour, digest } = this.moment(atMs);
    const { world, checks, traffic } = this.stage;
    const isLast = this.ended && atMs === this.nowMs;
    return {
      atMs,
      scene,
      notes: world.notes.slice(Math.max(0, noteCount - NOTES_SHOWN), noteCount),
      noteCount,
      tour,
      checks,
      violation: isLast ? this.violation : undefined,
      digest,
      hopMs: traffic.hopMs,
      paused: paused || isLast,
    };
  }

  private moment(atMs: number): Moment {
    const moment = this.moments[atMs / TICK_MS];
    if (moment === undefined) throw new RangeError(`${atMs} ms is not a recorded tick`);
    return moment;
  }

  private tick(): void {
    const { world } = this.stage;
    this.stage.observe?.();
    world.nowMs += TICK_MS;
    const scene = this.scene();
    this.checkGoal(scene);
    this.record(scene);
    world.wire.tick();
    world.after(TICK_MS * 1_000, () => this.tick());
  }

  private scene(): Scene {
    const { cuts, wire } = this.stage.world;
    return { ...this.stage.view(), cuts: [...cuts], flights: wire.flights };
  }

  private record(fresh: Scene): void {
    const { notes, trace } = this.stage.world;
    // Most ticks change nothing. They share one scene.
    const json = JSON.stringify(fresh);
    const scene = (json === this.sceneJson && this.moments.at(-1)?.scene) || fresh;
    if (scene === fresh) trace.mix(crc32(Buffer.from(json)));
    this.sceneJson = json;
    this.moments.push({ scene, noteCount: notes.length, tour: this.tour, digest: trace.digest() });
  }

  private beginStep(): void {
    const step = this.steps[this.tour.begun];
    if (step === undefined) return;
    this.tour = { begun: this.tour.begun + 1, step: 'running' };
    this.stepBegan = { atMs: this.nowMs, noteCount: this.stage.world.notes.length };
    const performed = (step.commands?.(this.scene()) ?? []).map((command) => this.perform(command));
    if (performed.includes(false)) this.tour = { ...this.tour, step: 'missed' };
  }

  private checkGoal(scene: Scene): void {
    if (this.tour.step !== 'running') return;
    const elapsedMs = this.nowMs - this.stepBegan.atMs;
    const notes = this.stage.world.notes.slice(this.stepBegan.noteCount);
    if (this.steps[this.tour.begun - 1]?.goal({ scene, nowMs: this.nowMs, notes, elapsedMs }))
      this.tour = { ...this.tour, step: 'reached' };
    else if (elapsedMs >= STEP_MS_MAX) this.tour = { ...this.tour, step: 'missed' };
  }

  /** Carries out a command. Returns false if the command is not on offer. */
  private perform(command: Command): boolean {
    if (!offers(this.scene(), command)) return false;
    if (!this.stage.world.inject(command)) this.stage.perform(command);
    return true;
  }
}

function offers({ nodes, cuts, flights, commands }: Scene, { verb, target }: Command): boolean {
  if (verb === 'heal') return cuts.some((link) => link === target);
  if (verb === 'cut') {
    const [a, b] = nodes.filter(({ id }) => endsOf(target ?? '').includes(id));
    return a !== undefined && b !== undefined && linkName(a.id, b.id) === target && !cuts.includes(target);
  }
  return (
    [...nodes, ...flights].some(({ id, verbs }) => id === target && verbs.includes(verb)) ||
    commands.some((command) => command.verb === verb && command.target === target)
  );
}
