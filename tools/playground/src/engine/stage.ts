import type { Scene } from '../model/scene';
import type { Command } from '../model/script';
import type { PlayWorld } from './play-world';
import type { Traffic } from './wire';

/** Simulated system on which chapters are played. */
export interface Stage {
  readonly world: PlayWorld;
  readonly traffic: Traffic;
  /** Names of the invariants that the page lists. The assertions of the production code are active, too. */
  readonly checks: readonly string[];
  /** Runs the simulation up to the state in which the chapter starts. */
  prepare(): Promise<void>;
  /** Checks invariants and records events. Called at every tick, before `view`. */
  observe?(): void;
  view(): Pick<Scene, 'nodes' | 'boards' | 'commands'>;
  /** Carries out a command that `view` has offered. The world itself handles crashes, disks, links and messages. */
  perform(command: Command): void;
}
