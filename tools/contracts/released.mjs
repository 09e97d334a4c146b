// @ts-check
// Keeps the protos of the latest release, as an image of buf in testdata/.
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { buf, WORKSPACE } from './buf.mjs';

/** Packages, services, methods and messages of the latest release that were removed on purpose. Empty the list when you freeze a release. */
const REMOVED = new Set([
  'synod.collections.v1',
  'synod.mapreduce.v1.AttemptFailed',
  'synod.mapreduce.v1.AttemptFinished',
  'synod.mapreduce.v1.AttemptStopped',
  'synod.mapreduce.v1.FetchFailed',
]);

const FOLDER = path.join(import.meta.dirname, 'testdata');

/**
 * @typedef {{ name: string, field?: { typeName?: string }[] }} Message
 * @typedef {{ name: string, method?: { name: string }[] }} Service
 * @typedef {{ package: string, messageType?: Message[], service?: Service[] }} ProtoFile
 */

/** Returns the version whose protos are kept. */
export function latestRelease() {
  const [image = ''] = readdirSync(FOLDER);
  return path.basename(image, '.binpb');
}

/**
 * Replaces the kept image with the protos of a folder, under the version in package.json.
 * @param {string} folder
 */
export function freeze(folder) {
  const { version } = /** @type {{ version: string }} */ (parse(readFileSync(path.join(WORKSPACE, 'package.json'))));
  const previous = imageOf(latestRelease());
  writeFileSync(imageOf(version), buf(['build', '--exclude-source-info', '--output', '-'], folder), { flag: 'wx' });
  rmSync(previous);
}

/** Returns the image of the latest release as JSON, without the parts that were removed on purpose. */
export function promisedImage() {
  const json = buf(['build', imageOf(latestRelease()), '--output', '-#format=json']);
  const image = /** @type {{ file: ProtoFile[] }} */ (parse(json));
  return JSON.stringify({ file: image.file.filter((file) => !REMOVED.has(file.package)).map(withoutRemoved) });
}

/**
 * Returns a file without its removed services, methods and messages, and without the fields that held such a message.
 * @param {ProtoFile} file
 */
function withoutRemoved(file) {
  const stays = (/** @type {string[]} */ ...names) => !REMOVED.has([file.package, ...names].join('.'));
  const messages = file.messageType?.filter(({ name }) => stays(name));
  const services = file.service?.filter(({ name }) => stays(name));
  return {
    ...file,
    messageType: messages?.map((message) => ({
      ...message,
      // The full name of a type begins with a dot.
      field: message.field?.filter(({ typeName = '' }) => !REMOVED.has(typeName.slice(1))),
    })),
    service: services?.map((service) => ({
      ...service,
      method: service.method?.filter(({ name }) => stays(service.name, name)),
    })),
  };
}

/** @param {string} version */
function imageOf(version) {
  return path.join(FOLDER, `${version}.binpb`);
}

/**
 * @param {Buffer} json
 * @returns {unknown}
 */
function parse(json) {
  return JSON.parse(json.toString());
}
