import { jsonProtocol, type NodePorts } from '@synod/simulation';
import { PlayWorld } from '../engine/play-world';
import type { Stage } from '../engine/stage';
import type { Sighting, Traffic } from '../engine/wire';
import type { Account, NodeView, Outcome } from '../model/scene';
import type { Command } from '../model/script';
import { accountsOn, BANK_PLACES, checkTotal, HOLDERS, HOMES, OPENING_BALANCE, PAYMENTS } from './bank';
import { Mailbox } from './mailbox';
import { Requests } from './requests';
import {
  COORDINATOR,
  type Letter,
  type ParticipantDisk,
  type Send,
  TextbookCoordinator,
  TextbookParticipant,
} from './textbook-commit';

const PROTOCOL = jsonProtocol<Letter, never>('textbook');
const CLIENT = 'client-1';
const PARTICIPANTS = ['storage-1', 'storage-2', 'storage-3'];
const CLIENT_TIMEOUT_US = 5_000_000;

interface Party {
  receive(from: string, letter: Letter): void;
}

/** The bank on the textbook's two-phase commit: one coordinator, three participants, and no replication. */
export class TextbookStage implements Stage {
  readonly world: PlayWorld;
  readonly checks = ['bank-total-constant'];
  readonly traffic: Traffic = { hopMs: 80, sight: (_, letter) => sight(letter as Letter) };
  private readonly disks = new Map<string, ParticipantDisk>();
  private readonly requests = new Requests();
  private readonly answers: ((outcome: Outcome) => void)[] = [];
  private sendAsClient: Send | undefined;

  constructor(seed: number) {
    this.world = new PlayWorld(seed);
    const decisions = new Map<number, boolean>();
    this.add(COORDINATOR, (send, { timers }) => new TextbookCoordinator(decisions, send, timers));
    for (const [index, name] of PARTICIPANTS.entries()) {
      const own = HOLDERS.filter((holder) => HOMES[holder] === index);
      const balances = new Map(own.map((holder) => [holder, OPENING_BALANCE]));
      const disk: ParticipantDisk = { balances, prepared: undefined, finished: new Set() };
      this.disks.set(name, disk);
      this.add(name, (send, { timers }) => new TextbookParticipant(disk, send, timers));
    }
    this.add(CLIENT, (send) => {
      this.sendAsClient = send;
      return {
        receive: (_, letter) => letter.kind === 'outcome' && this.answers[letter.txn]?.(letter.commit ? 'yes' : 'no'),
      };
    });
  }

  async prepare(): Promise<void> {
    for (const node of this.world.nodes.values()) node.start();
    await this.world.reach('the client runs', () => this.sendAsClient !== undefined);
  }

  observe(): void {
    checkTotal(this.accounts());
  }

  view(): ReturnType<Stage['view']> {
    const accounts = this.accounts();
    const nodes = Object.entries(BANK_PLACES).map(([name, place]): NodeView => {
      const machine = this.world.machine(this.world.node(name), 'no-disk');
      const { detail, locked } = accountsOn(accounts, name);
      const marks = locked ? [...machine.marks, 'locked' as const] : machine.marks;
      return { ...machine, ...place, detail, marks, verbs: name === CLIENT ? [] : machine.verbs };
    });
    return { nodes, boards: [{ kind: 'accounts', accounts }, this.requests.board], commands: [{ verb: 'transfer' }] };
  }

  perform(_command: Command): void {
    const { name, changes } = PAYMENTS.transfer;
    const answer = this.requests.begin(name);
    const txn = this.answers.push(answer) - 1;
    const parts = Object.fromEntries(PARTICIPANTS.map((participant) => [participant, changes]));
    this.sendAsClient?.(COORDINATOR, { kind: 'request', txn, parts });
    this.world.after(CLIENT_TIMEOUT_US, () => answer('unknown'));
  }

  private add(name: string, create: (send: Send, ports: NodePorts) => Party): void {
    this.world.addNode(name, (ports) => {
      const mailbox = new Mailbox(ports.transport, PROTOCOL, (from, letter) => party.receive(from, letter));
      const send: Send = (to, letter) => {
        if (letter.kind === 'ask') this.world.note({ topic: 'plain-waits', args: { node: name } });
        mailbox.send(to, letter);
      };
      const party = create(send, ports);
      return party;
    });
  }

  private accounts(): Account[] {
    return [...this.disks].flatMap(([node, { balances, prepared }]) =>
      [...balances].map(([name, balance]) => ({ name, node, balance, locked: prepared?.changes[name] !== undefined })),
    );
  }
}

function sight(letter: Letter): Sighting {
  const args = {};
  switch (letter.kind) {
    case 'request':
      return { topic: 'plain-request', label: 'transfer', args };
    case 'prepare':
      return { topic: 'plain-prepare', label: 'prepare', args };
    case 'vote':
      return letter.yes ? { topic: 'plain-yes', label: 'yes', args } : { topic: 'plain-no', label: 'no', args };
    case 'ask':
      return { topic: 'plain-ask', label: 'outcome?', args };
    case 'decision':
      return letter.commit
        ? { topic: 'plain-commit', label: 'commit', args }
        : { topic: 'plain-abort', label: 'abort', args };
    case 'outcome':
      return letter.commit
        ? { topic: 'plain-committed', label: 'committed', args }
        : { topic: 'plain-aborted', label: 'aborted', args };
  }
}
