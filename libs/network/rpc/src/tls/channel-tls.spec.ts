import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { roleServing } from './server-roles';

const PROTOS = path.resolve(__dirname, '../../../../../protos');

it('every service belongs to a role, except the services that several roles offer', () => {
  const files = readdirSync(PROTOS, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.proto'));
  const services = files.flatMap((file) => {
    const text = readFileSync(path.join(PROTOS, file), 'utf8');
    return [...text.matchAll(/^service (\w+)/gm)].map(([, name]) => `${/^package (.+);/m.exec(text)?.[1]}.${name}`);
  });
  expect(services.filter((service) => roleServing(`/${service}/Method`) === undefined).sort()).toEqual([
    'grpc.health.v1.Health',
    'grpc.reflection.v1.ServerReflection',
    'grpc.reflection.v1alpha.ServerReflection',
    'synod.node.v1.Node',
    'synod.peer.v1.Peer',
    'synod.trace.v1.TraceSteps',
  ]);
});
