import { existsSync, readdirSync } from 'node:fs';
import path from 'node:path';
import type * as ProtoLoader from '@grpc/proto-loader';
import { CONVERSION, type ServiceName } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import type { AnyService } from '../server/server-engine';

/** Loaded definitions by the name of their protobuf package. */
const packages = new Map<string, ProtoLoader.PackageDefinition>();

/**
 * Returns the definition of a service, as @grpc/proto-loader reads it from the shipped .proto files. The folder of a file is the name of its
 * package: `synod.txn.v1` is in `synod/txn/v1`.
 * @throws {SynodError} `failed-precondition` if the installation lacks the files
 */
export function loadedService(name: ServiceName): AnyService {
  const packageName = name.slice(0, name.lastIndexOf('.'));
  let loaded = packages.get(packageName);
  if (loaded === undefined) packages.set(packageName, (loaded = loadPackage(packageName)));
  return loaded[name] as AnyService;
}

function loadPackage(name: string): ProtoLoader.PackageDefinition {
  const protos = protosFolder(__dirname);
  const folder = path.join(protos, ...name.split('.'));
  const files = readdirSync(folder).flatMap((file) => (file.endsWith('.proto') ? path.join(folder, file) : []));
  // Load the library only here. Clients and the services on the built-in engine start faster without it.
  // oxlint-disable-next-line typescript/no-require-imports
  const { loadSync } = require('@grpc/proto-loader') as typeof ProtoLoader;
  return loadSync(files, { ...CONVERSION, includeDirs: [protos] });
}

/**
 * Returns the nearest folder `protos` in or above a folder. The build puts one beside each program that needs it. The repository and the npm
 * package have one at their root.
 * @throws {SynodError} `failed-precondition` if there is none
 */
export function protosFolder(start: string): string {
  for (let folder = start; ; folder = path.dirname(folder)) {
    if (existsSync(path.join(folder, 'protos/synod'))) return path.join(folder, 'protos');
    if (folder === path.dirname(folder)) break;
  }
  throw new SynodError('failed-precondition', `there is no folder protos in or above ${start}; install Synod again`);
}
