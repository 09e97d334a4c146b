import { MemoryNodes, ORACLE_NODES } from '@synod/routing/testing';
import { TestClient } from './test-client';

/** Cluster in one process, for tests. Its clients have transactions and watches. */
export class MemoryCluster extends MemoryNodes {
  override client(address = 'client:0'): TestClient {
    return new TestClient(this.coordination, () => ORACLE_NODES, this.ports(address));
  }
}
