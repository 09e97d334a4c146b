import { CHAPTERS } from '../chapters';
import type { Frame } from '../model/scene';
import { type Bug, RUN_MS_MAX, type Script, TICK_MS, tickOf } from '../model/script';
import { openStage } from '../stages';
import { type Pause, Run } from './run';

/** Request for a frame. It holds the whole script, so the answer does not depend on earlier requests. */
export interface Seek {
  readonly script: Script;
  readonly toMs: number;
  /** Request to pause early, at the first event of some kind after `afterMs`. */
  readonly pause?: { readonly at: Pause; readonly afterMs: number };
}

/**
 * Computes the frame that a script produces at a given time. The player continues its latest simulation if that simulation matches the
 * script. Otherwise it simulates the script from the start. Call `seek` only after the previous call has finished.
 */
export class Player {
  private current: { readonly setup: string; readonly run: Run } | undefined;

  async seek({ script, toMs, pause }: Seek): Promise<Frame> {
    const run = await this.runOf(script);
    const lastMs = tickOf(Math.min(toMs, RUN_MS_MAX));
    let atMs = Math.min(lastMs, tickOf(pause?.afterMs ?? lastMs));
    let paused = false;
    /** Moves `atMs` through the recorded ticks. Returns true at the destination. */
    const arrived = (): boolean => {
      while (!paused && atMs < Math.min(lastMs, run.nowMs))
        paused = run.pausesAt((atMs += TICK_MS), pause?.at ?? 'never');
      return paused || run.nowMs >= lastMs;
    };
    while (!arrived() && !run.ended) {
      const action = script.actions[run.actions.length];
      if (action?.atMs === run.nowMs) run.act(action);
      else await run.simulate(() => arrived() || run.nowMs === action?.atMs);
    }
    return run.frame(Math.min(atMs, run.nowMs), paused);
  }

  private async runOf({ chapter, seed, bug, actions }: Script): Promise<Run> {
    const setup = JSON.stringify([chapter, seed, bug]);
    if (this.current?.setup === setup && canContinue(this.current.run, actions)) return this.current.run;
    this.current = undefined;
    plant(bug);
    const { stage, steps } = CHAPTERS[chapter];
    this.current = { setup, run: await Run.start(await openStage(stage, seed), steps) };
    return this.current.run;
  }
}

/**
 * Reports whether a run can continue with a script. The actions done so far must be a prefix of the script, and the script's next action
 * must not be in the past.
 */
function canContinue({ actions: done, nowMs }: Run, wanted: Script['actions']): boolean {
  const text = (actions: Script['actions']): string =>
    actions.map(({ atMs, verb, target }) => `${atMs}:${verb}:${target}`).join();
  return text(done) === text(wanted.slice(0, done.length)) && (wanted[done.length]?.atMs ?? nowMs) >= nowMs;
}

/** Switches a bug on. Only the playground's own build contains the bugs, and reads this variable (see `build/bug-switch.mjs`). */
function plant(bug: Bug | undefined): void {
  Object.assign(globalThis, { plantedBug: bug });
}
