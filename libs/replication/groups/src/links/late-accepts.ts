import { type Message, valueBytes } from '@synod/paxos';
import type { Cancel, Clock, Timers } from '@synod/runtime';
import type { GroupId, NodeId } from '../api';
import type { PeerMessage } from './peer-messages';

type GroupMessage = PeerMessage & { readonly kind: 'group' };
type Accept = Extract<Message, { kind: 'accept' }>;

/** Maximum time for which an accept is held back. A write waits as long if the partner stops answering. */
const HOLD_US = 20_000;
/** Size at which the held accepts leave. Their bytes then cost more than their message and their sync. */
const HELD_BYTES_MAX = 128 << 10;
/** Time after which all peers are asked again, because another one may have become quicker. */
const PARTNER_US = 1_000_000;

/**
 * Sends a node's accepts at once to its _partner_, the peer that votes first, and in batches to the peers that no quorum needs. Those then
 * wake, sync and apply once for many entries. The choice affects speed only, because Paxos allows any delay of a message.
 * Source: Moraru, Andersen & Kaminsky, "There Is More Consensus in Egalitarian Parliaments", SOSP 2013, §6.2 (thrifty operation).
 */
export class LateAccepts {
  private partner: { readonly nodeId: NodeId; readonly untilUs: number } | undefined;
  /** Accept that went to all peers. The first vote for it chooses the partner. */
  private race: { readonly group: GroupId; readonly instance: number; readonly untilUs: number } | undefined;
  /** Time of the oldest accept since the partner's latest vote. */
  private awaitedSinceUs = Infinity;
  private held: { readonly to: NodeId; readonly message: GroupMessage }[] = [];
  private readonly heldGroups = new Set<GroupId>();
  private heldBytes = 0;
  private cancelHold: Cancel | undefined;

  constructor(
    private readonly ports: { readonly clock: Clock; readonly timers: Timers },
    private readonly transmit: (to: NodeId, message: GroupMessage) => void,
  ) {}

  /**
   * Sends a message of a group. A peer receives the messages of each group in the order of these calls.
   * @param group the sender's replica
   */
  send(to: NodeId, message: GroupMessage, group: { formsQuorumWith(nodeId: NodeId): boolean }): void {
    const { message: body } = message;
    if (body.kind === 'accept' && this.mayHold(to, message.group, body, group)) return this.hold(to, message, body);
    if (to !== this.partner?.nodeId && this.heldGroups.has(message.group)) this.flush();
    this.transmit(to, message);
  }

  voted(from: NodeId, group: GroupId, instance: number): void {
    if (this.race?.group === group && this.race.instance === instance) {
      this.flush();
      this.race = undefined;
      this.partner = { nodeId: from, untilUs: this.ports.clock.monotonicUs() + PARTNER_US };
    }
    if (from === this.partner?.nodeId) this.awaitedSinceUs = Infinity;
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

  private mayHold(
    to: NodeId,
    id: GroupId,
    { instance }: Accept,
    group: { formsQuorumWith(nodeId: NodeId): boolean },
  ): boolean {
    const nowUs = this.ports.clock.monotonicUs();
    const { partner } = this;
    if (partner !== undefined && nowUs < partner.untilUs && nowUs - this.awaitedSinceUs < HOLD_US) {
      if (to !== partner.nodeId) return group.formsQuorumWith(partner.nodeId) && group.formsQuorumWith(to);
      this.awaitedSinceUs = Math.min(this.awaitedSinceUs, nowUs);
      return false;
    }
    this.partner = undefined;
    if (nowUs >= (this.race?.untilUs ?? 0)) this.race = { group: id, instance, untilUs: nowUs + PARTNER_US };
    return false;
  }

  private hold(to: NodeId, message: GroupMessage, { value }: Accept): void {
    this.held.push({ to, message });
    this.heldGroups.add(message.group);
    this.heldBytes += valueBytes(value);
    if (this.heldBytes >= HELD_BYTES_MAX) return this.flush();
    this.cancelHold ??= this.ports.timers.after(HOLD_US, () => this.flush());
  }
}
