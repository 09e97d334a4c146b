import type { ClockError } from './sim-clock';
import type { Direction } from './network';
import type { WorldShape } from './shape';
import type { CrashKind } from './incarnation';

/** Target of a fault: the name of a node, or `LEADER`. */
export type Target = string;

/** Placeholder target for a fault. It resolves to the current leader when the fault starts. */
export const LEADER: Target = '@leader';

/** One fault to inject. Faults are plain data, so that a fault plan can be loaded from a text file and shrunk. */
export type NemesisAction =
  | {
      readonly kind: 'crash';
      readonly atUs: number;
      readonly node: Target;
      readonly how: CrashKind;
      readonly downUs: number;
    }
  /** Simultaneous crash of all servers, as in a site-wide power failure or a bad deployment. `downUs` holds the downtime of each node. */
  | {
      readonly kind: 'crash-all';
      readonly atUs: number;
      readonly how: CrashKind;
      readonly downUs: Readonly<Record<string, number>>;
    }
  | { readonly kind: 'pause'; readonly atUs: number; readonly node: Target; readonly forUs: number }
  /** Network cut: some links transmit no messages. */
  | {
      readonly kind: 'cut';
      readonly atUs: number;
      readonly form: CutForm;
      readonly directions: readonly Direction[];
      readonly forUs: number;
    }
  /** Network fault that drops a node's incoming messages, outgoing messages, or both. */
  | {
      readonly kind: 'isolate';
      readonly atUs: number;
      readonly node: Target;
      readonly way: 'in' | 'out' | 'both';
      readonly forUs: number;
    }
  /** Network fault that holds back messages between some nodes, and delivers them when the fault ends. */
  | { readonly kind: 'clog'; readonly atUs: number; readonly directions: readonly Direction[]; readonly forUs: number }
  /** Network fault that holds back the messages of several nodes, each during a different interval. */
  | { readonly kind: 'swizzle-clog'; readonly atUs: number; readonly clogs: readonly NodeClog[] }
  | { readonly kind: 'reset'; readonly atUs: number; readonly a: string; readonly b: string }
  | {
      readonly kind: 'slow-disk';
      readonly atUs: number;
      readonly nodes: readonly string[];
      readonly syncMeanUs: number;
      readonly forUs: number;
    }
  | { readonly kind: 'clock-step'; readonly atUs: number; readonly node: string; readonly byMs: number };

export type CutForm = 'partition' | 'one-way' | 'ring' | 'bridge';

export interface NodeClog {
  readonly node: string;
  readonly afterUs: number;
  readonly forUs: number;
}

/** All fault kinds. Each kind is on or off for a whole run. */
export const FAULT_KINDS = [
  'crash',
  'power-cut',
  'crash-all',
  'pause',
  'partition',
  'one-way',
  'ring',
  'bridge',
  'isolate',
  'clog',
  'swizzle-clog',
  'reset',
  'slow-disk',
  'clock-step',
  'clock-offset',
  'clock-drift',
  'wide-area',
  'datagrams',
  'small-queues',
  'late-timers',
] as const;

export type FaultKind = (typeof FAULT_KINDS)[number];

/** All faults of one run. */
export interface FaultPlan {
  readonly seed: number;
  /** Fault kinds enabled in this run. If the list is empty, the cluster is expected to make progress quickly. */
  readonly kinds: readonly FaultKind[];
  readonly shape: WorldShape;
  readonly clocks: readonly { readonly node: string; readonly error: ClockError }[];
  /** Fault actions, sorted by time. */
  readonly actions: readonly NemesisAction[];
}
