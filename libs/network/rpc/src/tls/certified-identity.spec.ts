import { X509Certificate } from 'node:crypto';
import { DAY_MS, selfSigned, validFor } from '@synod/certificates';
import { identityIn } from './certified-identity';

const NODE = 'synod://node/consensus/c1';

// Invariant `node-or-user`.
it.each([
  ['a node, whatever its common name', { uris: [NODE], hosts: ['a'] }, { node: { role: 'consensus', nodeId: 'c1' } }],
  ['a user, even with the name of a node', { commonName: NODE }, { commonName: NODE }],
  ['a user, even with a node hidden in a host name', { hosts: [`a, URI:${NODE}, DNS:b`] }, { commonName: 'root' }],
  ['nobody if its role is unknown', { uris: ['synod://node/admin/c1'] }, {}],
  ['nobody if its node id is malformed', { uris: [`${NODE},c2`] }, {}],
  ['nobody if it names two nodes', { uris: [NODE, 'synod://node/storage-shard/s1'] }, {}],
])('a certificate identifies %s', async (_, names, expected) => {
  const { cert } = await selfSigned(
    { commonName: 'root', hosts: [], uris: [], usages: ['clientAuth'], ...names },
    validFor(DAY_MS),
  );
  expect(identityIn(new X509Certificate(cert).toLegacyObject())).toEqual(expected);
});
