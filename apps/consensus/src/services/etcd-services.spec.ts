import { oracleProtocol, serviceDefinition } from '@synod/messages';
import { GrpcChannels, GrpcServer, grpcTransport } from '@synod/rpc';
import { silentLog } from '@synod/runtime';
import { Passwords } from '../auth/passwords';
import type { ConsensusNode } from '../node';
import { SecureBench } from '../testing/secure-bench';
import { addEtcdServices } from './etcd-services';

const ports = { log: silentLog, fault: () => undefined };
const server = new GrpcServer(ports);
const channels = new GrpcChannels();
let address: string;

beforeAll(async () => {
  const { host, time } = (await SecureBench.ready()).cluster;
  const node = {
    host,
    cluster: { clusterId: 'c' },
    members: [],
    ports: { clock: time, timers: time },
  } as unknown as ConsensusNode;
  addEtcdServices(server, node, new Passwords(4));
  grpcTransport({ ...ports, server, channels }).serve(oracleProtocol(), () => ({
    receive: jest.fn(),
    closed: jest.fn(),
  }));
  address = `127.0.0.1:${(await server.listen('127.0.0.1:0')).port}`;
});
afterAll(async () => {
  channels.close();
  await server.stop({ drainMs: 0 });
});

const STRANGER = { kind: 'unauthenticated' };
const TOO_LARGE = { message: expect.stringContaining('larger than max') as unknown };

it.each([
  ['/etcdserverpb.KV/Txn', 5_000, STRANGER],
  ['/etcdserverpb.Auth/Authenticate', 5_000, STRANGER],
  ['/synod.consensus.v1.Access/Resolve', 70_000, TOO_LARGE],
  ['/synod.consensus.v1.TimestampOracle/GetTimestamp', 70_000, TOO_LARGE],
  ['/synod.consensus.v1.TimestampOracle/Exchange', 2 ** 20 + 1, TOO_LARGE],
  ['/grpc.health.v1.Health/Check', 70_000, TOO_LARGE],
  ['/grpc.reflection.v1.ServerReflection/ServerReflectionInfo', 70_000, TOO_LARGE],
])('%s refuses %i bytes of a stranger without decoding them', async (path, bytes, error) => {
  const garbage = {
    ...serviceDefinition('etcdserverpb.KV').Txn,
    path,
    requestSerialize: () => Buffer.alloc(bytes, 0xff),
  };
  await expect(channels.callUnary(address, garbage, {}, { deadlineMs: 10_000 })).rejects.toMatchObject(error);
});
