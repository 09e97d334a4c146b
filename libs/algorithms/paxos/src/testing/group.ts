import type { Instance, ReplicaId } from '../ballot';
import type { Effects, Input, Settled } from '../effects';
import type { Message, Value } from '../messages';
import type { ReplicaOptions } from '../options';
import type { ReplicaRecord } from '../records';
import { Replica } from '../replica';
import { successor } from './format';
import { value } from './values';

interface Flying {
  readonly from: ReplicaId;
  readonly to: ReplicaId;
  readonly message: Message;
}

/** Group of replicas for message-level tests. Disk writes complete immediately, and the test decides which messages are delivered. */
export class Group {
  readonly replicas: Replica[];
  /** Values that each replica has delivered. The inner map has one value for each instance. */
  readonly delivered = new Map<ReplicaId, Map<Instance, Value>>();
  readonly settled: Settled[] = [];
  pool: Flying[] = [];
  private nextToken = 1;

  /**
   * Creates a group of `count` replicas with empty stores.
   * @param logs initial log records of each replica
   */
  constructor(count: number, limits: Partial<ReplicaOptions> = {}, logs: readonly (readonly ReplicaRecord[])[] = []) {
    const members = Array.from({ length: count }, (_, index) => index + 1);
    this.replicas = members.map((self) => new Replica({ self, members, ...limits }));
    this.replicas.forEach((replica, index) => {
      for (const record of logs[index] ?? []) replica.restore(record);
      replica.restored(0);
    });
  }

  replica(id: ReplicaId): Replica {
    return this.replicas[id - 1] as Replica;
  }

  step(id: ReplicaId, input: Input): Effects {
    const effects = this.replica(id).step(input);
    for (const { to, message } of [...effects.sendNow, ...effects.send]) this.pool.push({ from: id, to, message });
    this.settled.push(...effects.settled);
    const delivered = this.delivered.get(id) ?? new Map<Instance, Value>();
    for (const { instance, value: chosen } of effects.chosen) delivered.set(instance, chosen);
    this.delivered.set(id, delivered);
    return effects;
  }

  receive(to: ReplicaId, from: ReplicaId, message: Message): Effects {
    return this.step(to, { kind: 'receive', from, message });
  }

  propose(id: ReplicaId, text: string): { token: number; effects: Effects } {
    const token = this.nextToken++;
    return { token, effects: this.step(id, { kind: 'propose', token, value: value(text) }) };
  }

  read(id: ReplicaId): { token: number; effects: Effects } {
    const token = this.nextToken++;
    return { token, effects: this.step(id, { kind: 'read', token }) };
  }

  /**
   * Starts a new replica with a copy of another replica's configuration.
   * @param from id of the replica to copy from
   */
  join(from: ReplicaId, limits: Partial<ReplicaOptions> = {}): void {
    const self = this.replicas.length + 1;
    const replica = new Replica({
      self,
      members: this.replicas.map((_, index) => index + 1),
      configuration: this.replica(from).configuration,
      joining: true,
      ...limits,
    });
    replica.restored(0);
    this.replicas.push(replica);
  }

  /** Proposes a configuration that has exactly these voters. Returns the token of the proposal. */
  change(id: ReplicaId, voters: readonly ReplicaId[]): number {
    const token = this.nextToken++;
    const { version, highestId } = this.replica(id).configuration;
    const configuration = {
      version: version + 1,
      members: voters.map((replicaId) => ({ replicaId, learner: false })),
      highestId: Math.max(highestId, ...voters),
    };
    this.step(id, { kind: 'change', token, configuration });
    return token;
  }

  /** Proposes a configuration, given as a list of members such as `1,2,3-,4+`; see `successor`. Returns the token of the proposal. */
  changeTo(id: ReplicaId, members: string): number {
    const token = this.nextToken++;
    this.step(id, { kind: 'change', token, configuration: successor(this.replica(id).configuration, members) });
    return token;
  }

  /** Marks the state of replica `wrong` as wrong. */
  rebuild(leader: ReplicaId, wrong: ReplicaId): void {
    const { configuration, chosenThrough: rebuildAfter } = this.replica(leader);
    const members = configuration.members.map((each) => (each.replicaId === wrong ? { ...each, rebuildAfter } : each));
    const next = { ...configuration, version: configuration.version + 1, members };
    this.step(leader, { kind: 'change', token: this.nextToken++, configuration: next });
  }

  transfer(id: ReplicaId, to: ReplicaId): number {
    const token = this.nextToken++;
    this.step(id, { kind: 'transfer', token, to });
    return token;
  }

  outcome(token: number): Settled | undefined {
    return this.settled.find((settled) => settled.token === token);
  }

  tick(id: ReplicaId, count = 1): void {
    for (let rest = count; rest > 0; rest--) this.step(id, { kind: 'tick' });
  }

  /** Delivers messages until none is left. Drops the messages for which `passes` returns false. */
  run(passes: (flying: Flying) => boolean = () => true): this {
    for (let next = this.pool.shift(); next !== undefined; next = this.pool.shift()) {
      if (passes(next) && next.to <= this.replicas.length) this.receive(next.to, next.from, next.message);
    }
    return this;
  }

  /** Delivers only the messages between the given replicas, and drops all others. */
  runAmong(...ids: ReplicaId[]): this {
    return this.run(({ from, to }) => ids.includes(from) && ids.includes(to));
  }

  /** Elects `id` as the leader. Only the replicas in `among` take part (default: all). */
  elect(id: ReplicaId, ...among: ReplicaId[]): this {
    const ids = among.length > 0 ? among : this.replicas.map((_, index) => index + 1);
    for (const other of ids) this.step(other, { kind: 'leader-lost' });
    this.pool = this.pool.filter(({ from, message }) => from === id || message.kind !== 'pre-vote');
    return this.runAmong(...ids);
  }
}
