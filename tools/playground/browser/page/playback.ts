import type { Seek } from '../../src/engine/player';
import type { Bookmark } from '../../src/model/link';
import type { Frame } from '../../src/model/scene';
import {
  ACTIONS_MAX,
  type Command,
  RUN_MS_MAX,
  type Script,
  STEP_MS_MAX,
  TICK_MS,
  tickOf,
  type Verb,
  withCommand,
} from '../../src/model/script';
import type { Notice } from '../../src/text/types';

/** Real time that a message needs for one hop, at normal speed. */
const HOP_REAL_MS = 800;
/** Virtual milliseconds for each real millisecond while no message is in flight, at normal speed. */
const IDLE_RATE = 0.7;
/** Maximum time by which the page's clock may run ahead of the latest frame. At this limit, the clock waits for the worker. */
const LEAD_MS_MAX = 4 * TICK_MS;
/** Maximum real time that one animation frame may add to the clock. The limit keeps the run from jumping ahead after the tab was hidden. */
const REAL_STEP_MS_MAX = 100;

/** Virtual time without any event after which the playback pauses. */
const IDLE_MS_MAX = 10_000;

const MESSAGE_VERBS: readonly Verb[] = ['lose', 'delay', 'repeat'];

/**
 * Queued user action. Once the worker is free, it is called with the newest frame. It returns the request to send, or undefined if none is
 * needed.
 */
type Wish = (frame: Frame) => Omit<Seek, 'script'> | undefined;

/**
 * Playback controller for a simulation run. Holds the clock and the script, requests frames from the worker, and notifies the page of
 * changes.
 */
export class Playback {
  script!: Script;
  /** Frame on the screen; undefined while a chapter starts. */
  frame: Frame | undefined;
  /** Virtual time on the screen. Unlike the time of a frame, it advances smoothly. */
  clockMs = 0;
  /** Latest frame that the current script has reached. It differs from `frame` after the reader has gone back in time. */
  furthest: Frame | undefined;
  /** Number of times that a chapter was opened or restarted. */
  openCount = 0;
  playing = false;
  speed = 1;
  /** Whether the reader follows the tour, or looks at single events. */
  focus: 'tour' | 'events' = 'tour';
  notices: readonly Notice[] = [];
  private readonly listeners = { state: new Set<() => void>(), clock: new Set<() => void>() };
  private wishes: Wish[] = [];
  /** Request that the worker is answering. `playing` is true if the advancing playback clock caused the request, rather than the user. */
  private pending: { readonly script: Script; readonly playing: boolean } | undefined;
  private worker: Worker | undefined;
  private animation = 0;
  private playingSinceMs = 0;

  constructor(private readonly startWorker: () => Worker) {}

  /** Whether the reader is waiting for the worker. */
  get busy(): boolean {
    return this.pending?.playing === false || this.wishes.length > 0;
  }

  /** Calls `listener` after each change of the state, or after each move of the clock. Returns the function that unsubscribes. */
  subscribe(to: 'state' | 'clock', listener: () => void): () => void {
    this.listeners[to].add(listener);
    return () => this.listeners[to].delete(listener);
  }

  open({ script, atMs }: Bookmark, notices: readonly Notice[] = []): void {
    // A replay can take seconds, and only the end of its worker stops it.
    if (this.busy) this.stopWorker();
    Object.assign(this, { script, notices, clockMs: atMs, playing: false, focus: 'tour', wishes: [] });
    this.frame = this.furthest = undefined;
    this.openCount++;
    this.proceed();
  }

  /**
   * Issues a command at the current time, and resumes playback. A command on a message does not resume playback, because the user may want
   * to tamper with other messages first.
   */
  command(command: Command): void {
    this.wish(({ atMs, violation, tour }) => {
      // A second click on the button of a step must not start the next step, too.
      if (violation !== undefined || atMs >= RUN_MS_MAX || (command.verb === 'next' && tour.step === 'running'))
        return undefined;
      const script = withCommand(this.script, atMs, command);
      if (script.actions.length > ACTIONS_MAX) return this.notify(['too-many-actions']);
      Object.assign(this, {
        script,
        furthest: undefined,
        notices: [],
        focus: command.verb === 'next' ? 'tour' : 'events',
      });
      if (!MESSAGE_VERBS.includes(command.verb)) this.play();
      return { toMs: atMs + TICK_MS, pause: { at: 'step', afterMs: atMs } };
    });
  }

  play(): void {
    this.playing = true;
    this.playingSinceMs = this.clockMs;
    cancelAnimationFrame(this.animation);
    this.animate(performance.now());
    this.emit('state');
  }

  pause(): void {
    this.playing = false;
    this.emit('state');
  }

  setSpeed(speed: number): void {
    this.speed = speed;
    this.emit('state');
  }

  /** Jumps to a virtual time. Discards all queued user actions, so that dragging the slider builds up no backlog. */
  seek(toMs: number): void {
    this.wishes = [];
    this.jump('events', () => ({ toMs }));
  }

  /** Goes to the next event. Stays at the current time if no event comes soon. */
  nextEvent(): void {
    if (this.busy) return;
    this.jump('events', ({ atMs }) => {
      const { furthest } = this;
      this.wishes.unshift(({ paused }) => {
        if (paused) return undefined;
        Object.assign(this, { furthest, notices: ['no-more-events'] });
        return { toMs: atMs };
      });
      return { toMs: atMs + IDLE_MS_MAX, pause: { at: 'note', afterMs: atMs } };
    });
  }

  previousEvent(): void {
    this.jump('events', ({ atMs, notes }) => ({ toMs: notes.findLast((note) => note.atMs < atMs)?.atMs ?? 0 }));
  }

  finishStep(): void {
    this.jump('tour', ({ atMs, tour }) =>
      tour.step === 'running' ? { toMs: atMs + STEP_MS_MAX, pause: { at: 'step', afterMs: atMs } } : undefined,
    );
  }

  notify(notices: readonly Notice[]): undefined {
    this.notices = notices;
    this.emit('state');
  }

  private jump(focus: Playback['focus'], wish: Wish): void {
    this.wish((frame) => {
      Object.assign(this, { focus, playing: false, notices: [] });
      return wish(frame);
    });
  }

  private wish(wish: Wish): void {
    if (this.wishes.length <= ACTIONS_MAX) this.wishes.push(wish);
    this.proceed();
  }

  /** Sends the next request if the worker is free, and redraws the page. */
  private proceed(): void {
    if (this.pending === undefined && this.frame === undefined) this.request({ toMs: this.clockMs }, false);
    while (this.pending === undefined && this.frame !== undefined && this.wishes.length > 0) {
      const seek = this.wishes.shift()?.(this.frame);
      if (seek !== undefined) this.request(seek, false);
    }
    this.emit('state');
  }

  private request(seek: Omit<Seek, 'script'>, playing: boolean): void {
    const { script } = this;
    this.pending = { script, playing };
    try {
      (this.worker ??= this.connect()).postMessage({ ...seek, script } satisfies Seek);
    } catch {
      this.failed(); // A page that was opened as a file may start no worker.
    }
  }

  private connect(): Worker {
    const worker = this.startWorker();
    worker.onmessage = ({ data }: MessageEvent<Frame>) => this.received(data);
    worker.onerror = () => this.failed();
    return worker;
  }

  private stopWorker(): void {
    if (this.worker !== undefined) this.worker.onmessage = this.worker.onerror = null;
    this.worker?.terminate();
    this.worker = this.pending = undefined;
  }

  private received(frame: Frame): void {
    const { pending } = this;
    this.pending = undefined;
    if (pending?.script === this.script) {
      this.frame = frame;
      if (frame.atMs >= (this.furthest?.atMs ?? 0)) this.furthest = frame;
      if (frame.paused) this.playing = false;
      if (frame.paused || !pending.playing) this.clockMs = frame.atMs;
      if (frame.atMs >= RUN_MS_MAX) this.notices = ['time-is-up'];
    }
    this.proceed();
  }

  private failed(): void {
    this.stopWorker();
    Object.assign(this, { playing: false, wishes: [] });
    this.notify(['stopped']);
  }

  private animate(lastRealMs: number): void {
    this.animation = requestAnimationFrame((realMs) => {
      if (!this.playing) return;
      this.advance(Math.max(0, Math.min(realMs - lastRealMs, REAL_STEP_MS_MAX)));
      this.animate(realMs);
    });
  }

  /** Moves the clock. Time runs slowly while messages are in flight, and almost at real speed otherwise. */
  private advance(realMs: number): void {
    const { frame } = this;
    if (frame === undefined || this.busy) return;
    if (frame.atMs - Math.max(this.playingSinceMs, frame.notes.at(-1)?.atMs ?? 0) > IDLE_MS_MAX) return this.pause();
    const rate = frame.scene.flights.length > 0 ? frame.hopMs / HOP_REAL_MS : IDLE_RATE;
    this.clockMs = Math.min(this.clockMs + realMs * rate * this.speed, frame.atMs + LEAD_MS_MAX);
    if (this.pending === undefined && tickOf(this.clockMs) > frame.atMs)
      this.request({ toMs: this.clockMs, pause: { at: 'step', afterMs: frame.atMs } }, true);
    this.emit('clock');
  }

  private emit(to: 'state' | 'clock'): void {
    for (const listener of this.listeners[to]) listener();
  }
}
