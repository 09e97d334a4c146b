import { type consensusV1, serviceDefinition } from '@synod/messages';
import { PULSE } from '@synod/metadata';
import type { CallContext, ServiceHandlers } from '@synod/rpc';
import { type Cancel, type Channels, greetingOf, STORE_VERSION, SynodError } from '@synod/runtime';
import type { ConsensusNode } from '../node';

type OlderClient = consensusV1.OlderClient__Output;
type Listed = consensusV1.ListOlderClientsResponse__Output;
type Member = Pick<ConsensusNode, 'nodeId' | 'members'> & {
  readonly membership: Pick<ConsensusNode['membership'], 'addresses'>;
};

/** Number of programs that a member lists, and that an error names. */
const LISTED_MAX = 10;
/** Time limit for the answer of another member. */
const MEMBER_MS = 2_000;

/**
 * Programs of an older release that are connected to the cluster. Every SDK watches the cluster's metadata at one member, also while it is
 * idle, so the members together see all of them.
 */
export class OlderClients {
  private readonly own = new Set<OlderClient>();

  /** @param peers connections to the peer ports of the other members */
  constructor(private readonly peers: Pick<Channels, 'callUnary'>) {}

  /** Records the caller of a watch stream, if it is an older SDK. Returns the function to call when the stream ends. */
  add(context: Pick<CallContext, 'metadata' | 'peer'>): Cancel {
    const { release, storeVersion } = greetingOf(context);
    // Clients of etcd ask for no pulses.
    const isSdk = context.metadata(PULSE.header) === 'true';
    const client = { address: context.peer, release };
    if (isSdk && storeVersion < STORE_VERSION) this.own.add(client);
    return () => void this.own.delete(client);
  }

  /** Returns the handler by which the other members ask this one. */
  handlers(): ServiceHandlers<'synod.consensus.v1.Forward'> {
    return { ListOlderClients: () => this.listOwn() };
  }

  /** Asks all members. Returns why the upgrade cannot be finalized; undefined if no older program is connected. */
  async obstacle(member: Member): Promise<string | undefined> {
    const others = member.members.flatMap(({ nodeId }) => nodeId ?? []).filter((nodeId) => nodeId !== member.nodeId);
    const answers = await Promise.all(others.map((nodeId) => this.ask(member, nodeId)));
    const lists = [this.listOwn(), ...answers.filter((answer) => answer !== undefined)];
    const count = lists.reduce((sum, list) => sum + list.count, 0);
    const clients = lists.flatMap((list) => list.clients).slice(0, LISTED_MAX);
    if (count > 0) return connectedText(clients, count);
    const silent = others.filter((_, index) => answers[index] === undefined);
    return silent.length > 0 ? `${silent.join(', ')} did not say which programs are connected; try again` : undefined;
  }

  private listOwn(): Listed {
    // A program may have several watch streams on its connection.
    const byAddress = new Map([...this.own].map((client) => [client.address, client]));
    return { clients: [...byAddress.values()].slice(0, LISTED_MAX), count: byAddress.size };
  }

  /** Returns undefined if the member gives no answer. */
  private async ask({ membership }: Member, nodeId: string): Promise<Listed | undefined> {
    const { ListOlderClients } = serviceDefinition('synod.consensus.v1.Forward');
    const address = membership.addresses.get(nodeId);
    if (address === undefined) return undefined;
    try {
      return await this.peers.callUnary(address, ListOlderClients, {}, { deadlineMs: MEMBER_MS, idempotent: true });
    } catch (error) {
      if (error instanceof SynodError) return undefined;
      throw error;
    }
  }
}

function connectedText(clients: readonly OlderClient[], count: number): string {
  const places = clients.map(({ address, release }) => `${address} (Synod ${release})`);
  if (count > clients.length) places.push(`and ${count - clients.length} more`);
  return `programs with an older SDK are connected from ${places.join(', ')}; upgrade or stop them first`;
}
