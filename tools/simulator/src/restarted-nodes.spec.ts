import { onCluster } from './quiet-cluster';

it(
  'a client sends nothing into its old connections once the nodes have registered again after a power cut',
  onCluster(async ({ synod, cluster, requests, sleep }) => {
    await synod.kv.put('key', 'before');
    for (const node of cluster.storage) node.kill('power');
    await sleep(100);
    for (const node of cluster.storage) node.start();
    await sleep(900);
    requests.length = 0;
    await synod.kv.put('key', 'after');
    expect(requests.filter((kind) => kind === 'mutate')).toHaveLength(1);
  }),
);
