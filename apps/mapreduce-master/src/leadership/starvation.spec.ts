import { type Coordination, jobKeys } from '@synod/metadata';
import { ManualTime, MemoryCoordination } from '@synod/metadata/testing';
import { type Cancel, silentLog, SynodError, systemRandom } from '@synod/runtime';
import { pause, sharedController } from '../waiting';
import { Election } from './election';
import type { Term } from './term';

const SECOND_US = 1_000_000;

/** Masters whose leases expire in manual time, on a machine that can be slow. */
class Machine {
  readonly time = new ManualTime();
  readonly store = new MemoryCoordination();
  readonly masters = new Map<string, PausableMaster>();
  /** Time that a call needs to reach the coordination store, and also the time that its answer needs. */
  latencyUs = 0;
  /** Streams between the masters. An abort breaks them, as a missed ping does. */
  streams = sharedController();
  private readonly expiries = new Map<bigint, Cancel>();

  get epoch(): number {
    return Number(this.store.get(jobKeys.epoch)?.version ?? 0n);
  }

  get leader(): PausableMaster {
    const leader = [...this.masters.values()].find(({ term }) => term?.epoch === this.epoch && !term.ended.aborted);
    if (leader === undefined) throw new Error('no master leads');
    return leader;
  }

  async start(): Promise<void> {
    for (const name of ['master1', 'master2']) {
      this.masters.set(name, new PausableMaster(this, name));
      await this.time.advance(SECOND_US);
    }
  }

  /** Pauses whichever master leads, again and again. */
  async starve(pauseSeconds: number, times: number): Promise<void> {
    for (let done = 0; done < times; done++) {
      this.leader.pauseFor(pauseSeconds);
      await this.time.advance((pauseSeconds + 3) * SECOND_US);
    }
  }

  breakStreams(): void {
    const { streams } = this;
    this.streams = sharedController();
    streams.abort();
  }

  expireAfter(lease: bigint, seconds: number): void {
    this.expiries.get(lease)?.();
    this.expiries.set(
      lease,
      this.time.after(seconds * SECOND_US, () => this.store.expire(lease)),
    );
  }
}

class PausableMaster {
  term: Term | undefined;
  isKilled = false;
  private pausedUntilUs = 0;

  constructor(
    private readonly machine: Machine,
    name: string,
  ) {
    const { time } = machine;
    const after = (delayUs: number, run: () => void): Cancel => {
      let cancel = time.after(delayUs, () => (cancel = time.after(this.pausedUntilUs - time.monotonicUs(), run)));
      return () => cancel();
    };
    const fault = (error: unknown): never => {
      throw error;
    };
    const ports = { clock: time, timers: { after }, random: systemRandom, log: silentLog, fault };
    new Election(
      { ...ports, coordination: this.coordination(), followLeader: this.followLeader.bind(this) },
      { nodeId: name, incarnation: name, address: name },
      { lead: (term) => (this.term = term), follow: () => undefined, leaderBecame: () => undefined, hasWorkers: true },
    );
  }

  pauseFor(seconds: number): void {
    this.pausedUntilUs = this.machine.time.monotonicUs() + seconds * SECOND_US;
  }

  kill(): void {
    this.isKilled = true;
    this.pauseFor(Infinity);
    this.machine.breakStreams();
  }

  private running(...signals: AbortSignal[]): Promise<void> {
    const { time } = this.machine;
    return pause(time, this.pausedUntilUs - time.monotonicUs(), ...signals);
  }

  private async *followLeader(address: string, signal: AbortSignal) {
    const { masters, time, streams } = this.machine;
    const other = masters.get(address);
    if (other === undefined || other.isKilled) throw new SynodError('unavailable', 'connection refused');
    await other.running(signal);
    const { term } = other;
    if (term === undefined || term.ended.aborted || signal.aborted) throw new SynodError('unavailable', 'no stream');
    yield { epoch: String(term.epoch) };
    await pause(time, Infinity, term.ended, streams.signal, signal);
  }

  private coordination(): Coordination {
    const { machine } = this;
    const { store, time } = machine;
    const slowly = async <T>(call: () => Promise<T>): Promise<T> => {
      await this.running();
      await pause(time, machine.latencyUs);
      const [outcome] = await Promise.allSettled([call()]);
      await pause(time, machine.latencyUs);
      await this.running();
      if (outcome.status === 'rejected') throw outcome.reason;
      return outcome.value;
    };
    return {
      range: (...request) => slowly(() => store.range(...request)),
      transaction: (request) => slowly(() => store.transaction(request)),
      grantLease: (seconds) =>
        slowly(async () => {
          const lease = await store.grantLease(seconds);
          machine.expireAfter(lease, seconds);
          return lease;
        }),
      keepLeaseAlive: (lease) =>
        slowly(async () => {
          const seconds = await store.keepLeaseAlive(lease);
          machine.expireAfter(lease, seconds);
          return seconds;
        }),
      revokeLease: (lease) => slowly(() => store.revokeLease(lease)),
      watch: (range, handler) =>
        store.watch(range, {
          ...handler,
          events: (...news) => void this.running().then(() => handler.events(...news)),
        }),
    };
  }
}

let machine: Machine;
beforeEach(async () => {
  machine = new Machine();
  await machine.start();
});

describe('on a starved machine', () => {
  it('a leader keeps its lease if every renewal takes longer than the lease', async () => {
    for (const latencyUs of [500_000, 1_000_000, 1_800_000]) {
      machine.latencyUs = latencyUs;
      await machine.time.advance(30 * SECOND_US);
    }
    expect(machine.leader.term?.epoch).toBe(1);
  });

  it('masters that pause for longer than the lease stop deposing each other', async () => {
    await machine.starve(4, 30);
    expect(machine.leader.term?.epoch).toBe(3);
  });

  it('a standby does not depose a leader that still answers after their stream broke', async () => {
    machine.breakStreams();
    await machine.time.advance(10 * SECOND_US);
    expect(machine.leader.term?.epoch).toBe(1);
  });

  it('a standby waits for a slow leader whose stream broke during a pause', async () => {
    await machine.starve(4, 2);
    machine.leader.pauseFor(8);
    machine.breakStreams();
    await machine.time.advance(20 * SECOND_US);
    expect(machine.leader.term?.epoch).toBe(3);
  });

  it('a standby replaces a killed leader at once, however long its lease is', async () => {
    await machine.starve(4, 2);
    machine.leader.kill();
    await machine.time.settle();
    expect(machine.leader.term?.epoch).toBe(4);
  });
});

describe('a standby replaces a frozen leader within 3 s', () => {
  it.each([
    ['on a calm machine', 0, 0],
    ['after a single pause', 1, 0],
    ['half a minute after the last of many pauses', 5, 32],
  ])('%s', async (_, pauses, calmSeconds) => {
    await machine.starve(4, pauses);
    await machine.time.advance(calmSeconds * SECOND_US);
    const { epoch } = machine;
    machine.leader.pauseFor(Infinity);
    await machine.time.advance(3 * SECOND_US);
    expect(machine.leader.term?.epoch).toBe(epoch + 1);
  });
});
