import { type Message, valueBytes } from '@synod/paxos';
import type { Cancel, Clock, Timers } from '@synod/runtime';
import type { GroupId, NodeId } from '../api';
import type { PeerMessage } from './peer-messages';

type GroupMessage = PeerMessage & { readonly kind: 'group' };
type Accept = Extract<Message, { kind: 'accept' }>;

/** The sender's replica of a group. */
interface Sender {
  formsQuorumWith(nodeId: NodeId): boolean;
}

interface Partner {
  readonly nodeId: NodeId;
  /** Time of the oldest accept since the partner's latest vote. */
  awaitedSinceUs: number;
}

/** Maximum time for which an accept is held back. A write waits as long if the partner stops answering. */
const HOLD_US = 20_000;
/** Size at which the held accepts leave. Their bytes then cost more than their message and their sync. */
const HELD_BYTES_MAX = 128 << 10;
/** Time after which all peers are asked again, because another one may have become quicker. */
const PARTNER_US = 1_000_000;

/**
 * Sends a node's accepts at once to its _partner_, the peer that votes first, and in batches to the peers that no quorum needs. Those then
 * wake, sync and apply once for many entries. The choice affects speed only, because Paxos allows any delay of a message.
 * In a cluster of more than three nodes, the groups without a replica on the partner choose further partners.
 * Source: Moraru, Andersen & Kaminsky, "There Is More Consensus in Egalitarian Parliaments", SOSP 2013, §6.2 (thrifty operation).
 */
export class LateAccepts {
  /** Partners in the order of their choice. Each group uses the first one that completes its quorum. */
  private partners: Partner[] = [];
  private partnersUntilUs = 0;
  /** Accept that went to all peers. The first vote for it chooses a partner. */
  private race:
    | { readonly group: GroupId; readonly sender: Sender; readonly instance: number; readonly untilUs: number }
    | undefined;
  private held: { readonly to: NodeId; readonly message: GroupMessage }[] = [];
  /** Peers for which accepts are held, by group. */
  private readonly heldGroups = new Map<GroupId, Set<NodeId>>();
  private heldBytes = 0;
  private cancelHold: Cancel | undefined;

  constructor(
    private readonly ports: { readonly clock: Clock; readonly timers: Timers },
    private readonly transmit: (to: NodeId, message: GroupMessage) => void,
  ) {}

  /** Sends a message of a group. A peer receives the messages of each group in the order of these calls. */
  send(to: NodeId, message: GroupMessage, group: Sender): void {
    const { message: body } = message;
    if (body.kind === 'accept' && this.mayHold(to, message.group, body, group)) return this.hold(to, message, body);
    if (this.heldGroups.get(message.group)?.has(to) === true) this.flush();
    this.transmit(to, message);
  }

  voted(from: NodeId, group: GroupId, instance: number): void {
    if (this.race?.group === group && this.race.instance === instance && this.race.sender.formsQuorumWith(from)) {
      this.flush();
      this.race = undefined;
      if (this.partners.length === 0) this.partnersUntilUs = this.ports.clock.monotonicUs() + PARTNER_US;
      this.partners.push({ nodeId: from, awaitedSinceUs: Infinity });
    }
    for (const partner of this.partners) if (partner.nodeId === from) partner.awaitedSinceUs = Infinity;
  }

  /** Sends all held accepts. */
  flush(): void {
    const { held } = this;
    if (held.length === 0) return;
    this.cancelHold?.();
    this.cancelHold = undefined;
    this.held = [];
    this.heldGroups.clear();
    this.heldBytes = 0;
    for (const { to, message } of held) this.transmit(to, message);
  }

  private mayHold(to: NodeId, id: GroupId, { instance }: Accept, sender: Sender): boolean {
    const nowUs = this.ports.clock.monotonicUs();
    for (const partner of this.partners) {
      if (nowUs >= this.partnersUntilUs || nowUs - partner.awaitedSinceUs >= HOLD_US) {
        this.partners = [];
        break;
      }
      if (!sender.formsQuorumWith(partner.nodeId)) continue;
      if (to !== partner.nodeId) return true;
      partner.awaitedSinceUs = Math.min(partner.awaitedSinceUs, nowUs);
      return false;
    }
    if (nowUs >= (this.race?.untilUs ?? 0) && sender.formsQuorumWith(to))
      this.race = { group: id, sender, instance, untilUs: nowUs + PARTNER_US };
    return false;
  }

  private hold(to: NodeId, message: GroupMessage, { value }: Accept): void {
    this.held.push({ to, message });
    this.heldGroups.set(message.group, (this.heldGroups.get(message.group) ?? new Set<NodeId>()).add(to));
    this.heldBytes += valueBytes(value);
    if (this.heldBytes >= HELD_BYTES_MAX) return this.flush();
    this.cancelHold ??= this.ports.timers.after(HOLD_US, () => this.flush());
  }
}
