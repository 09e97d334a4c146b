import { randomUUID } from 'node:crypto';
import { permissionOf } from '@synod/access';
import { serviceDefinition } from '@synod/messages';
import { channelTls, clientTlsFiles, GrpcChannels, TlsMaterial } from '@synod/rpc';
import { silentLog } from '@synod/runtime';

const AUTH = serviceDefinition('etcdserverpb.Auth');
const CALL = { deadlineMs: 10_000 };

/**
 * Adds a user with a password and access to one key prefix, so that benchmarks include the cost of access checks.
 * @returns the SDK's options for connecting as the user
 */
export async function addBenchUser(member: string, certsDir: string) {
  const [name, password] = ['bench', randomUUID()];
  const perm = permissionOf({ kind: 'store', prefix: Buffer.from('key/'), use: 'read-write' });
  const root = new TlsMaterial(clientTlsFiles(certsDir, 'root'), silentLog);
  const channels = new GrpcChannels({}, channelTls(root));
  try {
    await channels.callUnary(member, AUTH.RoleAdd, { name }, CALL);
    await channels.callUnary(member, AUTH.RoleGrantPermission, { name, perm }, CALL);
    await channels.callUnary(member, AUTH.UserAdd, { name, password }, CALL);
    await channels.callUnary(member, AUTH.UserGrantRole, { user: name, role: name }, CALL);
  } finally {
    channels.close();
    root.close();
  }
  return { certsDir, user: name, password };
}
