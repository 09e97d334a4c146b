import { messageCodec, type peerV1 } from '@synod/messages';
import type { GroupConfiguration, NodeId } from '@synod/groups';
import type { Codec, Protocol } from '@synod/runtime';
import type { BootstrapRecord } from './bootstrap-store';

/** Message that nodes exchange to bootstrap or join a cluster. */
export interface BootstrapReport {
  readonly nodeId: NodeId;
  readonly incarnation: string;
  readonly token: string;
  /** Bootstrap record of the sender; undefined while the sender's data folder is empty. */
  readonly record: BootstrapRecord | undefined;
  /**
   * Peer address of the sender. Present only if the sender wants to join a running cluster. The cluster's member list must already contain
   * this address.
   */
  readonly joinsAt?: string;
  /** Member list sent to a newly admitted node. It includes that node. */
  readonly membersNow?: GroupConfiguration;
  /** Reason for rejecting a node's join request. */
  readonly refusal?: string;
}

/** Bootstrap message from a node that wants to join a running cluster. */
export type JoiningReport = BootstrapReport & { readonly joinsAt: string };

/** Name of the Paxos group that replicates the coordination store. */
export const CONSENSUS_GROUP = 'consensus';

export function bootstrapProtocol(): Protocol<BootstrapReport, BootstrapReport> {
  return {
    name: '/synod.peer.v1.Peer/Found',
    up: reportCodec('synod.peer.v1.FoundRequest'),
    down: reportCodec('synod.peer.v1.FoundResponse'),
  };
}

function reportCodec(name: 'synod.peer.v1.FoundRequest' | 'synod.peer.v1.FoundResponse'): Codec<BootstrapReport> {
  const codec = messageCodec(name);
  return {
    encode: (batch) => codec.encode({ reports: batch.map(toWire) }),
    decode: (bytes) => codec.decode(bytes).reports.map(fromWire),
  };
}

function toWire({ nodeId, incarnation, token, record, joinsAt, membersNow, refusal }: BootstrapReport): peerV1.Founder {
  const common = {
    nodeId,
    incarnation,
    token,
    joinsAt: joinsAt ?? '',
    membersNow: membersNow === undefined ? Buffer.alloc(0) : Buffer.from(JSON.stringify(membersNow)),
    refusal: refusal ?? '',
  };
  if (record === undefined) return common;
  const members = record.members.map((member) => ({ ...member }));
  return { ...common, founding: { clusterId: record.clusterId, group: CONSENSUS_GROUP, members } };
}

function fromWire(message: peerV1.Founder__Output): BootstrapReport {
  const { nodeId, incarnation, token, founding, joinsAt, membersNow, refusal } = message;
  const common = {
    nodeId,
    incarnation,
    token,
    ...(joinsAt === '' ? {} : { joinsAt }),
    ...(membersNow.length === 0 ? {} : { membersNow: JSON.parse(membersNow.toString()) as GroupConfiguration }),
    ...(refusal === '' ? {} : { refusal }),
  };
  if (founding === null || founding === undefined) return { ...common, record: undefined };
  const members = founding.members.map((member) => ({ ...member }));
  return { ...common, record: { clusterId: founding.clusterId, members } };
}
