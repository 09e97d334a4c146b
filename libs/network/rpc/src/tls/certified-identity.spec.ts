import { X509Certificate } from 'node:crypto';
import { DAY_MS, selfSigned, validFor } from '@synod/certificates';
import { identityIn } from './certified-identity';

const NODE = 'synod://node/consensus/c1';
const ISSUED_AT_MS = Date.UTC(2026, 1, 3, 12);
const user = (commonName: string) => ({ commonName, certifiedAtMs: ISSUED_AT_MS });

// Invariant `node-or-user`.
it.each([
  ['a node, whatever its common name', { uris: [NODE], hosts: ['a'] }, { node: { role: 'consensus', nodeId: 'c1' } }],
  ['a user, even with the name of a node', { commonName: NODE }, user(NODE)],
  ['a user, even with a node hidden in a host name', { hosts: [`a, URI:${NODE}, DNS:b`] }, user('root')],
  ['nobody if its role is unknown', { uris: ['synod://node/admin/c1'] }, {}],
  ['nobody if its node id is malformed', { uris: [`${NODE},c2`] }, {}],
  ['nobody if it names two nodes', { uris: [NODE, 'synod://node/storage-shard/s1'] }, {}],
])('a certificate identifies %s', async (_, names, expected) => {
  jest.spyOn(Date, 'now').mockReturnValueOnce(ISSUED_AT_MS + 999);
  const { cert } = await selfSigned(
    { commonName: 'root', hosts: [], uris: [], usages: ['clientAuth'], ...names },
    validFor(DAY_MS),
  );
  expect(identityIn(new X509Certificate(cert).toLegacyObject())).toEqual(expected);
});
