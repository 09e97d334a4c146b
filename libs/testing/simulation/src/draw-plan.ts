import { Draws } from './draw';
import { drawCut } from './draw-cut';
import { FAULT_KINDS, LEADER, type FaultKind, type FaultPlan, type NemesisAction, type Target } from './fault-plan';
import { CALM, type WorldShape } from './shape';

export interface PlanOptions {
  /** Nodes that may crash, pause or be cut off. */
  readonly servers: readonly string[];
  /** Clients that may be partitioned from the servers. No other faults are injected into clients. */
  readonly clients?: readonly string[];
  /** Length of the phase in which faults may begin, in virtual microseconds. */
  readonly horizonUs: number;
  /** Names of protocols that tolerate lost, duplicated and reordered messages. */
  readonly datagramProtocols?: readonly string[];
  /** Fault kinds to inject. If absent, they are chosen at random. */
  readonly kinds?: readonly FaultKind[];
}

/** Schedule for one kind of fault in a run: when the faults occur, how long they last, and which nodes they hit. */
interface FaultSchedule {
  readonly draws: Draws;
  readonly timesUs: readonly number[];
  /** Maximum duration of a fault. Actual durations are random. */
  readonly durationUsMax: number;
  readonly victim: () => Target;
}

const SECOND = 1_000_000;

/**
 * Draws the fault plan of a run from its seed. Each run uses a random half of the fault kinds. One run in ten has no faults.
 *
 * No fault destroys synced data, so Synod must keep all its guarantees in every run.
 *
 * Source: Groce et al., "Swarm Testing", ISSTA 2012.
 */
export function drawFaultPlan(seed: number, options: PlanOptions): FaultPlan {
  const kinds = options.kinds ?? drawKinds(seed);
  const actions: NemesisAction[] = [];
  for (const kind of kinds) actions.push(...faultsOf(kind, scheduleOf(seed, kind, options), options));
  return {
    seed,
    kinds,
    shape: drawShape(seed, kinds, options),
    clocks: drawClocks(seed, kinds, options),
    actions: actions.sort((a, b) => a.atUs - b.atUs),
  };
}

function drawKinds(seed: number): FaultKind[] {
  const draws = new Draws(seed, 'plan', 'kinds');
  // Each fault kind has its own random sequence, so a new kind changes the plans of existing seeds as little as
  // possible.
  const quiet = draws.chance(1, 10);
  return FAULT_KINDS.filter((kind) => !quiet && new Draws(seed, 'plan', `on ${kind}`).chance(1, 2));
}

function scheduleOf(seed: number, kind: FaultKind, { servers, horizonUs }: PlanOptions): FaultSchedule {
  const draws = new Draws(seed, 'plan', kind);
  const gapMeanUs = draws.logUniform(horizonUs / 8, horizonUs);
  const timesUs: number[] = [];
  for (let at = draws.exponential(gapMeanUs); at < horizonUs; at += 1 + draws.exponential(gapMeanUs)) timesUs.push(at);
  // Every enabled kind occurs at least once.
  if (timesUs.length === 0) timesUs.push(draws.below(horizonUs));
  const favourite = draws.pick(servers);
  const target = draws.pick(['anyone', 'anyone', 'favourite', 'leader']);
  const victim = (): Target =>
    target === 'anyone' ? draws.pick(servers) : target === 'favourite' ? favourite : LEADER;
  return { draws, timesUs, durationUsMax: draws.logUniform(100_000, 4 * SECOND), victim };
}

/** Returns the scheduled actions that inject one kind of fault. Always-on faults need no actions. */
function faultsOf(kind: FaultKind, schedule: FaultSchedule, options: PlanOptions): NemesisAction[] {
  const { draws, victim } = schedule;
  const { servers } = options;
  const all = [...servers, ...(options.clients ?? [])];
  const lasting = (): number => 1 + draws.exponential(schedule.durationUsMax / 2);
  const each = (strike: (atUs: number) => NemesisAction | NemesisAction[]): NemesisAction[] =>
    schedule.timesUs.flatMap(strike);
  switch (kind) {
    case 'crash':
    case 'power-cut':
      return each((atUs) => {
        const node = victim();
        const how = kind === 'crash' ? 'process' : 'power';
        const first = { kind: 'crash', atUs, node, how, downUs: lasting() } as const;
        if (!draws.chance(1, 10)) return first;
        // Recovery code runs rarely, so crash again during recovery.
        const againUs = atUs + first.downUs + draws.below(SECOND);
        return [first, { kind: 'crash', atUs: againUs, node, how, downUs: lasting() }];
      });
    case 'crash-all': {
      // At most two crashes of all servers in a run, because a cluster that is always down finds no bugs.
      const how = draws.chance(1, 2) ? 'power' : 'process';
      return schedule.timesUs.slice(0, draws.between(1, 2)).map((atUs) => {
        return { kind, atUs, how, downUs: Object.fromEntries(servers.map((node) => [node, draws.below(SECOND)])) };
      });
    }
    case 'pause':
      return each((atUs) => ({ kind, atUs, node: victim(), forUs: lasting() }));
    case 'partition':
    case 'one-way':
    case 'ring':
    case 'bridge':
      return each((atUs) => ({
        kind: 'cut',
        atUs,
        form: kind,
        directions: drawCut(kind, servers, options.clients ?? [], draws),
        forUs: lasting(),
      }));
    case 'isolate':
      return each((atUs) => ({ kind, atUs, node: victim(), way: draws.pick(['in', 'out', 'both']), forUs: lasting() }));
    case 'clog':
      return each((atUs) => {
        const from = draws.pick(all);
        return {
          kind,
          atUs,
          directions: all.filter(() => draws.chance(1, 2)).map((to) => ({ from, to })),
          forUs: lasting(),
        };
      });
    case 'swizzle-clog':
      return each((atUs) => {
        const span = draws.logUniform(10_000, 5 * SECOND);
        const half = draws.shuffled(servers).slice(0, Math.ceil(servers.length / 2));
        const clogs = half.map((node) => {
          const afterUs = draws.below(Math.ceil(span / 2));
          return { node, afterUs, forUs: draws.between(Math.ceil(span / 2), span) - afterUs };
        });
        return { kind, atUs, clogs };
      });
    case 'reset':
      return each((atUs) => ({ kind, atUs, a: draws.pick(servers), b: draws.pick(all) }));
    case 'slow-disk':
      return each((atUs) => ({
        kind,
        atUs,
        nodes: draws.chance(1, 4) ? servers : [draws.pick(servers)],
        syncMeanUs: draws.logUniform(2_000, 300_000),
        forUs: lasting(),
      }));
    case 'clock-step':
      return each((atUs) => ({ kind, atUs, node: draws.pick(servers), byMs: drawSignedMs(draws, 3_600_000) }));
    case 'clock-offset':
    case 'clock-drift':
    case 'wide-area':
    case 'datagrams':
    case 'small-queues':
    case 'late-timers':
      return [];
  }
}

function drawShape(seed: number, kinds: readonly FaultKind[], options: PlanOptions): WorldShape {
  const draws = new Draws(seed, 'plan', 'shape');
  const on = (kind: FaultKind): boolean => kinds.includes(kind);
  const [delayMin, delayMean, loss, duplicate] = [draws.next(), draws.next(), draws.below(301), draws.below(501)];
  const [queue, late, turn, codec] = [
    draws.between(64, 512),
    draws.logUniform(1_000, 50_000),
    draws.below(1_000),
    draws.chance(1, 8),
  ];
  const reject = draws.below(1_001);
  return {
    network: {
      ...CALM.network,
      delayMinUsMax: on('wide-area') ? 500 + (delayMin % 8_000) : CALM.network.delayMinUsMax,
      delayMeanUsMax: on('wide-area') ? 1_000 + (delayMean % 20_000) : CALM.network.delayMeanUsMax,
      datagramProtocols: on('datagrams') ? (options.datagramProtocols ?? []) : [],
      // Squaring makes strong loss rare: half of the runs stay below a quarter of the maximum.
      lossPermille: Math.round((loss * loss) / 300),
      duplicatePermille: Math.round((duplicate * duplicate) / 500),
      queueMax: on('small-queues') && queue % 4 === 0 ? queue : CALM.network.queueMax,
      codec,
      rejectPermille: Math.round((reject * reject) / 1_000),
    },
    disk: CALM.disk,
    timers: on('late-timers') ? { latenessUsMax: late, turnUsMax: turn } : CALM.timers,
  };
}

function drawClocks(
  seed: number,
  kinds: readonly FaultKind[],
  { servers, clients = [] }: PlanOptions,
): FaultPlan['clocks'] {
  const offset = kinds.includes('clock-offset');
  const drift = kinds.includes('clock-drift');
  if (!offset && !drift) return [];
  const wild = new Draws(seed, 'plan', 'wild wall clocks').chance(1, 5);
  return [...servers, ...clients].map((node) => {
    const draws = new Draws(seed, 'plan', `clock ${node}`);
    const [offsetMs, driftPpm, wallDriftPpm] = [
      drawSignedMs(draws, 5_000),
      draws.between(-200, 200),
      draws.between(-100_000, 100_000),
    ];
    return {
      node,
      error: {
        wallOffsetMs: offset ? offsetMs : 0,
        driftPpm: drift ? driftPpm : 0,
        wallDriftPpm: !drift ? 0 : wild ? wallDriftPpm : driftPpm,
      },
    };
  });
}

/** Returns a time offset in milliseconds, with a random sign and a log-uniform magnitude. */
function drawSignedMs(draws: Draws, max: number): number {
  return draws.logUniform(1, max) * (draws.chance(1, 2) ? 1 : -1);
}
