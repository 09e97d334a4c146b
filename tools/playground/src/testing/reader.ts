import { CHAPTERS } from '../chapters';
import { Player } from '../engine/player';
import type { Frame } from '../model/scene';
import {
  type ChapterId,
  type Command,
  emptyScript,
  type Script,
  STEP_MS_MAX,
  TICK_MS,
  type Verb,
  withCommand,
} from '../model/script';
import type { Topic } from '../model/topics';
// The player loads this stage on demand. Jest would then compile all services within the time limit of the first test that needs them.
import '../stages/cluster-stage';

/** Plays a chapter without a page, as a reader would. */
export class Reader {
  private constructor(
    private readonly player: Player,
    public script: Script,
    public frame: Frame,
  ) {}

  static async open(chapter: ChapterId, seed = 1): Promise<Reader> {
    const [player, script] = [new Player(), emptyScript(chapter, seed)];
    return new Reader(player, script, await player.seek({ script, toMs: 0 }));
  }

  async give(verb: Verb, target?: string): Promise<void> {
    const command: Command = { verb, ...(target !== undefined && { target }) };
    this.script = withCommand(this.script, this.frame.atMs, command);
    await this.wait(TICK_MS);
  }

  /** Moves through time. A negative duration goes back. */
  async wait(ms: number): Promise<void> {
    this.frame = await this.player.seek({ script: this.script, toMs: this.frame.atMs + ms });
  }

  /** Takes steps of the tour; by default all that are left. Throws if a step misses its goal. */
  async takeSteps(count = CHAPTERS[this.script.chapter].steps.length - this.frame.tour.begun): Promise<void> {
    for (let left = count; left > 0; left--) {
      const afterMs = this.frame.atMs;
      this.script = withCommand(this.script, afterMs, { verb: 'next' });
      this.frame = await this.player.seek({
        script: this.script,
        toMs: afterMs + STEP_MS_MAX,
        pause: { at: 'step', afterMs },
      });
      const { tour, violation } = this.frame;
      if (tour.step !== 'reached' || violation)
        throw new Error(`step ${tour.begun} is ${tour.step}; ${JSON.stringify(violation)}`);
    }
  }

  /** Waits until messages of a topic are in flight, and returns their ids. */
  async sees(topic: Topic): Promise<string[]> {
    for (let waitedMs = 0; waitedMs < STEP_MS_MAX; waitedMs += TICK_MS) {
      const ids = this.frame.scene.flights.flatMap((flight) =>
        flight.topic === topic && flight.verbs.length > 0 ? flight.id : [],
      );
      if (ids.length > 0) return ids;
      await this.wait(TICK_MS);
    }
    throw new Error(`no message ${topic} was sent`);
  }

  /** Returns the number of recent notes of a topic. */
  count(topic: Topic): number {
    return this.frame.notes.filter((note) => note.topic === topic).length;
  }
}
