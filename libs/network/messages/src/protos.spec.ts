import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

const WORKSPACE = path.resolve(__dirname, '../../../..');

function check(folder: string): { readonly passed: boolean; readonly said: string } {
  const run = spawnSync(process.execPath, [path.join(WORKSPACE, 'tools/contracts/check.mjs'), folder], {
    encoding: 'utf8',
  });
  return { passed: run.status === 0, said: run.stderr };
}

describe('protos', () => {
  it('the protos pass lint and format checks, and are compatible with the latest release', () => {
    expect(check(path.join(WORKSPACE, 'protos'))).toEqual({ passed: true, said: '' });
  });

  // One copy of the files contains all mistakes, because each run of the check takes long. The check reports each mistake with its
  // position.
  it('the check reports a renumbered field, a renamed field and a removed method, but no removed field that is reserved', () => {
    const copy = mkdtempSync(path.join(tmpdir(), 'synod-protos-'));
    try {
      cpSync(path.join(WORKSPACE, 'protos'), copy, { recursive: true });
      const file = path.join(copy, 'etcdserverpb/rpc.proto');
      let text = readFileSync(file, 'utf8');
      for (const [from, to] of [
        ['bytes range_end = 2;', 'bytes range_end = 20;'],
        ['bool more = 3;', 'bool has_more = 3;'],
        ['  rpc Put(PutRequest) returns (PutResponse);\n', ''],
        ['bool count_only = 9;', 'reserved 9; reserved "count_only";'],
        ['bool keys_only = 8;', 'reserved 8;'],
      ] as const) {
        expect(text).toContain(from);
        text = text.replace(from, to);
      }
      writeFileSync(file, text);
      const { passed, said } = check(copy);
      expect(passed).toBe(false);
      expect(said).toMatch(/compatibility with [\d.]+ failed/);
      expect(said).toContain('etcdserverpb/rpc.proto');
      expect(said).toContain('RPC "Put" on service "KV" was deleted');
      expect(said).toContain('field "2" with name "range_end" on message "RangeRequest" was deleted');
      expect(said).toContain('was deleted without reserving the name "keys_only"');
      expect(said).not.toContain('with name "count_only"');
      expect(said).toContain('changed name from "more" to "has_more"');
    } finally {
      rmSync(copy, { recursive: true, force: true });
    }
  });
});

describe('stubs for other languages', () => {
  const protos = path.join(WORKSPACE, 'protos');
  const files = readdirSync(protos, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.proto'));
  const own = files.filter((name) => name.startsWith('synod')).sort();
  const textOf = (file: string): string => readFileSync(path.join(protos, file), 'utf8');

  it.each(own)('%s names its packages for Go and Java, and keeps the default class of Java', (file) => {
    const [, area, version] = file.split(path.sep);
    const text = textOf(file);
    const name = path.basename(file, '.proto').replaceAll(/(?:^|_)(.)/g, (_, first: string) => first.toUpperCase());
    const isTaken = new RegExp(`^ *(message|enum|service) ${name} `, 'm').test(text);
    expect(text.match(/^option .*/gm)).toEqual([
      `option go_package = "synod/${area}/${version};${area}${version}";`,
      // Java programs of earlier releases use the nested classes of the other files.
      ...(area === 'store' ? ['option java_multiple_files = true;'] : []),
      `option java_outer_classname = "${name}${isTaken ? 'OuterClass' : ''}";`,
      `option java_package = "synod.${area}.${version}";`,
    ]);
  });

  it('no file clashes with the packages of googleapis, or needs them', () => {
    expect(files.filter((file) => /^(package |import ")google/m.test(textOf(file)))).toEqual([]);
  });

  it('no new field has the name of the getter that Java adds for the bytes of a string', () => {
    const messages = own.flatMap((file) => textOf(file).split(/^message /m));
    const clashes = messages.flatMap((message) =>
      (message.match(/(?<= string )\w+(?= = )/g) ?? []).filter((name) => message.includes(` ${name}_bytes = `)),
    );
    // `Entry.key_bytes` is released, so the package renames it in its copy for Java.
    expect(clashes).toEqual(['key']);
  });

  it('only the fields that the manual names are keywords of Python', () => {
    const keywords =
      'and as assert async await break class continue def del elif else except finally for from global if import in is lambda ' +
      'nonlocal not or pass raise return try while with yield';
    const field = new RegExp(`(?<= )(${keywords.replaceAll(' ', '|')})(?= = \\d)`, 'g');
    expect(own.flatMap((file) => textOf(file).match(field) ?? [])).toEqual(['else', 'from', 'else']);
  });
});
