import { serviceDefinition, slotsOf } from '@synod/messages';
import { type EtcdCoordination, presentSpans, readStoreState, remainingMoves, underReplicated } from '@synod/metadata';
import { clientTlsFiles } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import { type Client, openClient } from '@synod/sdk';
import { persist } from '../workloads/answers';
import { ENDPOINTS } from './layout';

const ADMIN = serviceDefinition('synod.consensus.v1.StoreAdmin');

/** Operator of the store, with the calls of `synod node` and `synod status`. Repeats each call until the cluster answers. */
export class Operator {
  private client: Promise<Client> | undefined;

  constructor(private readonly certsDir: string) {}

  /** Starts to move all replicas off a node. Returns false if the cluster refuses, for example because too few other nodes run. */
  drain(nodeId: string): Promise<boolean> {
    return this.ask(async (coordination) => {
      try {
        await coordination.write(ADMIN.DrainNode, { nodeId });
        return true;
      } catch (error) {
        if (error instanceof SynodError && error.kind === 'failed-precondition') return false;
        throw error;
      }
    });
  }

  async undrain(nodeId: string): Promise<void> {
    await this.ask((coordination) => coordination.write(ADMIN.UndrainNode, { nodeId }));
  }

  /** Orders the widest hashed shard that is not splitting to split. Returns a description; undefined if there is no such shard. */
  async split(): Promise<string | undefined> {
    const { shards, descriptors } = await this.ask(readStoreState);
    const candidates = presentSpans(shards.length - descriptors.length, descriptors).flatMap((span, shard) => {
      const [first, end] = (span && slotsOf(span)) ?? [0, 0];
      const isSplitting = descriptors.some(({ parent, pending }) => parent === shard && pending === true);
      return isSplitting || end - first < 2 ? [] : { shard, slot: (first + end) >> 1, width: end - first };
    });
    const [widest] = candidates.sort((a, b) => b.width - a.width);
    if (widest === undefined) return undefined;
    const { shard, slot } = widest;
    const { child } = await this.ask((coordination) => coordination.write(ADMIN.SplitShard, { shard, slot }));
    return `shard ${shard} gives its slots from ${slot} to shard ${child}`;
  }

  /** Returns an id for each replica of each shard, learners included. A replica that is moved or rebuilt gets a new id. */
  async replicas(): Promise<string[]> {
    const { shards } = await this.ask(readStoreState);
    return shards.flatMap(({ report }) => report.members.map(({ replicaId }) => `${report.shard}/${replicaId}`));
  }

  /** Returns the moves, splits and repairs that are not finished. */
  async unfinished(): Promise<string[]> {
    const store = await this.ask(readStoreState);
    return [
      ...store.running.filter(({ corrupt }) => corrupt === true).map(({ nodeId }) => `${nodeId} is corrupt`),
      ...underReplicated(store).map((shard) => `shard ${shard} lacks a replica`),
      ...store.descriptors.filter(({ pending }) => pending).map(({ parent }) => `shard ${parent} splits`),
      ...remainingMoves(store).map(({ shard }) => `shard ${shard} moves`),
    ];
  }

  private async ask<T>(call: (coordination: EtcdCoordination) => Promise<T>): Promise<T> {
    this.client ??= persist(() => openClient({ endpoints: ENDPOINTS, tls: clientTlsFiles(this.certsDir, 'root') }));
    const { etcd } = await this.client;
    return persist(() => call(etcd));
  }
}
