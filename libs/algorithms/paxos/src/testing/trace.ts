import { formatBallot, NO_BALLOT, type Ballot, type Instance, type ReplicaId } from '../ballot';
import type { Configuration } from '../configuration';
import type { Effects, Input } from '../effects';
import type { Envelope } from '../messages';
import type { LeaseTerms, ReplicaLimits } from '../options';
import type { ReplicaRecord } from '../records';
import { Replica } from '../replica';
import { formatConfiguration, formatEffects, formatRecord, successor } from './format';
import { ballot, value } from './values';

interface Node {
  replica: Replica | undefined;
  applied: Instance;
  /** Last instance that the latest installed snapshot covers. */
  snapshotThrough: Instance;
  term: Ballot;
  log: ReplicaRecord[];
  /** Effects waiting for a disk sync. Empty unless the trace script simulates a slow disk. */
  unsynced: Effects[];
  slowDisk: boolean;
  /** Time of the node's monotonic clock in microseconds, used for leases. */
  nowUs: number;
  /** Configuration that this replica received when it joined the group. `undefined` for initial members. */
  joined?: Configuration | undefined;
}

interface Flying {
  readonly from: ReplicaId;
  readonly envelope: Envelope;
}

/** Parsed command of a trace script: a verb, plain words, and `name=value` pairs. A value may be a list such as `(a,b,c)`. */
interface Command {
  readonly verb: string;
  readonly words: readonly string[];
  readonly named: ReadonlyMap<string, string>;
}

const LIMIT_NAMES: Readonly<Record<string, keyof ReplicaLimits>> = {
  window: 'windowInstances',
  queue: 'queueMax',
  retransmit: 'retransmitTicks',
  election: 'electionTicks',
  page: 'pageBytes',
  tail: 'tailInstances',
  'tail-bytes': 'tailBytes',
};

/** Maximum number of messages that one `run` command delivers. A script that exceeds this number would probably never end. */
const RUN_STEPS_MAX = 1_000;

/**
 * Runs a test script. Blocks are separated by empty lines. Each block contains commands, the line `----`, and the effects of the commands.
 * A comment begins with `#`.
 *
 * Messages wait in a pool, oldest first, until a command delivers or drops them.
 *
 * | command | effect |
 * | --- | --- |
 * | group 3 window=2 | creates 3 replicas with this limit (see `LIMIT_NAMES`); `hold=1000 term=800` enables leases |
 * | pass 500 | advances all clocks by 500 µs; with `of=(r1,r2)`, only the clocks of r1 and r2 |
 * | elect r1 | makes r1 the leader; hides the effects |
 * | leader-lost r1 | makes the failure detector of r1 report a lost leader |
 * | propose r1 x y | proposes two values |
 * | read r1 a | requests a read with the name `a` |
 * | change r1 (1,2,4?) | proposes the next configuration; `?` marks a learner |
 * | join r4 from=r1 | starts a new replica with the configuration of r1 |
 * | transfer r1 r2 | asks r1 to transfer leadership to r2 |
 * | tick r1 5 | sends five ticks |
 * | leader-reported r2 1.1 through=3 | reports to r2 that replica 1 leads |
 * | flush r1 through=5 | makes the store's effects durable up to instance 5 |
 * | cut-log r1 through=5 | truncates the log and shows the copied records |
 * | install r3 through=5 | installs a peer's state in the store |
 * | deliver to=(r2,r3) from=r1 kind=accept instance=1 page=0 | delivers all matching messages in the pool once |
 * | drop to=r3 | drops all matching messages |
 * | run | delivers messages until the pool is empty; takes the same filters |
 * | slow-disk r1 | delays disk writes |
 * | sync r1 | completes the delayed disk writes |
 * | crash r1 | loses unsynced records |
 * | start r1 | replays the log; `applied=0` resets the store |
 * | quiet | like `run`, but hides the effects |
 * | status | shows the state of every replica |
 */
export class Trace {
  private readonly nodes = new Map<ReplicaId, Node>();
  private initialMembers: readonly ReplicaId[] = [];
  private pool: Flying[] = [];
  private limits: Partial<ReplicaLimits> = {};
  private leases: LeaseTerms | undefined;
  private readonly tokens: string[] = [];
  private output: string[] = [];

  /** Runs a golden-trace script. Returns the script with the actual effects in place of the expected ones. */
  static rewrite(script: string): string {
    const trace = new Trace();
    const blocks = script.trimEnd().split(/\n\n+/);
    return `${blocks.map((block) => trace.block(block)).join('\n\n')}\n`;
  }

  private block(block: string): string {
    const lines = block.split('\n');
    const end = lines.indexOf('----');
    const head = end < 0 ? lines : lines.slice(0, end);
    this.output = [];
    const commands = head.filter((line) => line !== '' && !line.startsWith('#'));
    for (const line of commands) this.execute(parse(line));
    return commands.length === 0 ? head.join('\n') : [...head, '----', ...this.output].join('\n');
  }

  private execute(command: Command): void {
    const { verb, words, named } = command;
    const id = Number(words[0]?.slice(1));
    const node = this.nodes.get(id);
    switch (verb) {
      case 'group':
        return this.createGroup(Number(words[0]), named);
      case 'deliver':
        return this.deliver(this.take(named));
      case 'drop':
        this.take(named);
        return;
      case 'run':
        return this.run(named);
      case 'quiet':
        this.run(named);
        this.output = [];
        return;
      case 'pass':
        for (const [each, clock] of this.nodes) {
          if (matchesFilter(named, 'of', `r${each}`)) clock.nowUs += Number(words[0]);
        }
        return;
      case 'join':
        return this.join(id, Number(named.get('from')?.slice(1)));
      case 'status':
        for (const each of this.nodes.keys()) this.status(each);
        return;
    }
    if (node === undefined) throw new Error(`no such replica: ${verb} ${words.join(' ')}`);
    switch (verb) {
      case 'elect':
        return this.elect(id);
      case 'leader-lost':
        return this.step(id, { kind: 'leader-lost' });
      case 'propose':
        for (const word of words.slice(1))
          this.step(id, { kind: 'propose', token: this.token(word), value: value(word) });
        return;
      case 'read':
        return this.step(id, { kind: 'read', token: this.token(words[1] ?? 'read') });
      case 'change':
        return this.step(id, {
          kind: 'change',
          token: this.token(`change-to-${words[1]}`),
          configuration: successor(node.replica?.configuration, words[1] ?? ''),
        });
      case 'transfer':
        return this.step(id, {
          kind: 'transfer',
          token: this.token(`to-${words[1]}`),
          to: Number(words[1]?.slice(1)),
        });
      case 'tick':
        for (let count = Number(words[1] ?? 1); count > 0; count--) this.step(id, { kind: 'tick' });
        return;
      case 'leader-reported':
        return this.step(id, {
          kind: 'leader-reported',
          ballot: ballot(words[1] ?? ''),
          chosenThrough: Number(named.get('through') ?? 0),
        });
      case 'flush':
        return this.step(id, { kind: 'truncate', flushedThrough: Number(named.get('through') ?? node.applied) });
      case 'cut-log':
        return this.cutLog(id, node, Number(named.get('through')));
      case 'install':
        node.applied = node.snapshotThrough = Number(named.get('through'));
        return this.install(id, node, named.get('from'));
      case 'slow-disk':
        node.slowDisk = true;
        return;
      case 'sync':
        node.slowDisk = false;
        for (const effects of node.unsynced.splice(0)) this.sync(id, node, effects);
        return;
      case 'crash':
        Object.assign(node, { replica: undefined, unsynced: [], slowDisk: false });
        return;
      case 'start':
        node.applied = Number(named.get('applied') ?? node.applied);
        return this.start(id, node);
      default:
        throw new Error(`unknown command: ${verb}`);
    }
  }

  private createGroup(count: number, named: ReadonlyMap<string, string>): void {
    const [holdUs, termUs] = [named.get('hold'), named.get('term')];
    if (holdUs !== undefined) this.leases = { holdUs: Number(holdUs), termUs: Number(termUs) };
    for (const [name, value] of named) {
      if (name === 'hold' || name === 'term') continue;
      const limit = LIMIT_NAMES[name];
      if (limit === undefined) throw new Error(`unknown limit: ${name}`);
      this.limits = { ...this.limits, [limit]: Number(value) };
    }
    this.initialMembers = Array.from({ length: count }, (_, index) => index + 1);
    for (const id of this.initialMembers) {
      this.nodes.set(id, emptyNode());
    }
    for (const [id, node] of this.nodes) this.start(id, node);
  }

  /**
   * Simulates installing a snapshot on replica `id`.
   * @param from name of the sender, which supplies the term and configuration; if undefined, both stay unchanged
   */
  private install(id: ReplicaId, node: Node, from: string | undefined): void {
    const sender = from === undefined ? node : this.nodes.get(Number(from.slice(1)));
    const configuration = sender?.replica?.configuration;
    if (sender === undefined || configuration === undefined) return;
    node.term = sender.term;
    this.step(id, { kind: 'snapshot-installed', through: node.applied, term: node.term, configuration });
  }

  private join(id: ReplicaId, from: ReplicaId): void {
    const node = emptyNode();
    node.joined = this.nodes.get(from)?.replica?.configuration;
    this.nodes.set(id, node);
    this.start(id, node);
  }

  private start(self: ReplicaId, node: Node): void {
    const { joined } = node;
    const start = joined === undefined ? {} : { configuration: joined, joining: true };
    node.replica = new Replica({ self, members: this.initialMembers, ...start, ...this.limits, leases: this.leases });
    for (const record of node.log) node.replica.restore(record);
    node.replica.restored(node.applied, node.snapshotThrough, node.term);
  }

  private cutLog(id: ReplicaId, node: Node, through: Instance): void {
    if (node.replica === undefined) return;
    node.log = [...node.replica.hardState(through), ...node.replica.recordsAbove(through)];
    this.output.push(...node.log.map((record) => `${`r${id} log`.padEnd(16)}${formatRecord(record)}`));
  }

  private step(id: ReplicaId, input: Input): void {
    const node = this.nodes.get(id);
    if (node?.replica === undefined) return;
    if (input.kind !== 'time' && node.replica.needsTime) this.step(id, { kind: 'time', nowUs: node.nowUs });
    const effects = node.replica.step(input);
    this.output.push(...formatEffects(`r${id}`, effects, (token) => this.tokens[token] ?? String(token)));
    for (const envelope of effects.sendNow) this.pool.push({ from: id, envelope });
    if (node.slowDisk) node.unsynced.push(effects);
    else this.sync(id, node, effects);
    const last = effects.chosen.at(-1);
    if (last !== undefined) Object.assign(node, { applied: last.instance, term: last.term });
  }

  private sync(id: ReplicaId, node: Node, { persist, send }: Effects): void {
    node.log.push(...persist);
    for (const envelope of send) this.pool.push({ from: id, envelope });
  }

  private take(named: ReadonlyMap<string, string>): Flying[] {
    const taken = this.pool.filter((flying) => matches(flying, named));
    this.pool = this.pool.filter((flying) => !taken.includes(flying));
    return taken;
  }

  private deliver(messages: readonly Flying[]): void {
    for (const { from, envelope } of messages)
      this.step(envelope.to, { kind: 'receive', from, message: envelope.message });
  }

  private run(named: ReadonlyMap<string, string>): void {
    for (let count = 0; count < RUN_STEPS_MAX; count++) {
      const next = this.pool.find((flying) => matches(flying, named));
      if (next === undefined) return;
      this.pool.splice(this.pool.indexOf(next), 1);
      this.deliver([next]);
    }
    throw new Error('the script does not come to rest');
  }

  private elect(id: ReplicaId): void {
    for (const other of this.nodes.keys()) this.step(other, { kind: 'leader-lost' });
    this.pool = this.pool.filter(({ from, envelope }) => from === id || envelope.message.kind !== 'pre-vote');
    this.run(new Map());
    this.output = [];
  }

  private status(id: ReplicaId): void {
    const replica = this.nodes.get(id)?.replica;
    if (replica === undefined) {
      this.output.push(`r${id} is down`);
      return;
    }
    const leader = replica.leaderBallot === undefined ? 'none' : formatBallot(replica.leaderBallot);
    this.output.push(
      `r${id} ${replica.role}${replica.leads ? ' leads' : ''} promised=${formatBallot(replica.promised)} leader=${leader} ` +
        `chosen=${replica.chosenThrough}${replica.truncatedThrough > 0 ? ` truncated=${replica.truncatedThrough}` : ''}` +
        `${replica.configuration.version > 0 ? ` ${formatConfiguration(replica.configuration)}` : ''}${replica.needsTicks ? ' ticking' : ''}`,
    );
  }

  private token(name: string): number {
    return this.tokens.push(name) - 1;
  }
}

function emptyNode(): Node {
  return {
    replica: undefined,
    applied: 0,
    snapshotThrough: 0,
    term: NO_BALLOT,
    log: [],
    unsynced: [],
    slowDisk: false,
    nowUs: 0,
  };
}

function parse(line: string): Command {
  const [verb = '', ...parts] = line.split(/\s+/);
  const named = new Map<string, string>();
  const words: string[] = [];
  for (const part of parts) {
    const [, name, value] = /^([a-z-]+)=(.*)$/.exec(part) ?? [];
    if (name !== undefined && value !== undefined) named.set(name, value);
    else words.push(part);
  }
  return { verb, words, named };
}

function matches({ from, envelope }: Flying, named: ReadonlyMap<string, string>): boolean {
  const { message } = envelope;
  return (
    matchesFilter(named, 'from', `r${from}`) &&
    matchesFilter(named, 'to', `r${envelope.to}`) &&
    matchesFilter(named, 'kind', message.kind) &&
    matchesFilter(named, 'instance', 'instance' in message ? String(message.instance) : 'none') &&
    matchesFilter(named, 'page', 'page' in message ? String(message.page) : 'none')
  );
}

function matchesFilter(named: ReadonlyMap<string, string>, name: string, word: string): boolean {
  const filter = named.get(name);
  return filter === undefined || filter.replace(/[()]/g, '').split(',').includes(word);
}
