import { readdirSync } from 'node:fs';
import path from 'node:path';
import { loadSync } from '@grpc/proto-loader';
import { CLIENT_METHODS, PEER_SERVICES } from './client-methods';
import type { MethodRule } from './method-rule';

const PROTOS = path.resolve(__dirname, '../../../../../protos');
const ROWS = Object.entries(CLIENT_METHODS).flatMap(([service, rules]) =>
  Object.entries<MethodRule>(rules).map(([method, rule]) => ({ service, method, ...rule })),
);

it('every method of the protos has a row, unless only peer ports serve it', () => {
  const files = readdirSync(PROTOS, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.proto'));
  const declared = Object.entries(loadSync(files, { includeDirs: [PROTOS] }))
    .filter(([name, definition]) => !('format' in definition) && !PEER_SERVICES.some((peer) => peer === name))
    .flatMap(([service, methods]) => Object.keys(methods).map((method) => `${service}/${method}`));
  expect(ROWS.map(({ service, method }) => `${service}/${method}`).sort()).toEqual(declared.sort());
});

it("every method of a member has a rule for etcd's users", () => {
  const ofMembers = ROWS.filter(({ service }) =>
    /^(etcdserverpb|v3\w+|synod\.(consensus|node))\.|\.Trace$/.test(service),
  );
  expect(ROWS.filter(({ etcdAccess }) => etcdAccess !== undefined)).toEqual(ofMembers);
});

it('only calls that reveal no data are open to everyone', () => {
  const open = ROWS.filter(({ etcdAccess }) => etcdAccess === 'open');
  expect(open.map(({ method }) => method)).toEqual(['Echo', 'AuthStatus', 'Authenticate', 'Exchange', 'GetTimestamp']);
  const ofStrangers = ROWS.filter(
    ({ service, callers }) => callers.includes('stranger') && !service.startsWith('grpc.'),
  );
  expect(ofStrangers.map(({ method }) => method)).toEqual(['Authenticate']);
});
