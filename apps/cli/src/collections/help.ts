// Texts that follow the flags in the `--help` of the commands for collections.
import { SYNOD } from '../terminal';

function examples(...lines: string[]): string {
  return `\nExamples:\n${lines.map((line) => `  ${SYNOD} collection ${line}`).join('\n')}`;
}

export const COLLECTION_HELP = examples(
  'list',
  `find issues '{"status":"open"}' --limit 20`,
  'export issues --declaration > issues.jsonl',
  'import copy issues.jsonl --from issues',
  'drop-index copy byTitle',
);

export const FIND_HELP = `
Conditions (all fields must match; put the JSON in single quotes):
  {"status":"open","address.city":"Oslo"}
  {"status":{"$oneOf":["new","open"]}}
  {"n":{"$gt":1,"$lte":9}}, also $gte $lt
  {"n":{"$between":[1,9]}}
  {"at":{"$gte":{"$date":"2030-01-31T12:00:00Z"}}}
  {"name":{"$equals":"ada","$ignoreCase":true}}, also $startsWith $endsWith $contains
  {"title":{"$hasWords":"te","$prefix":true}}
  {"$hasWords":"tea","$fields":["title","body"]}
  {"lines":{"$some":{"n":1}}}
  {"owner":{"$not":null}}
  {"$anyOf":[{"a":1},{"b":2}]}, also $allOf
  {"$has":RELATION}
  {"$$price":1} for a field named $price

Relations, for $has and --include:
  {"$one":"users","on":{"id":"owner"}}, also $many $countOf, and $sumOf $minOf $maxOf with "field"
  The SDK's options stand beside "on", such as "where", "sort", "limit", "select", and in $has "lead".
  A "sort" is {"at":"desc"}, {"name":["asc",{"ignoreCase":true}]} or {"$relevance":{"title":3}}.

Sorts:
  A field sorts ascending by default. A name with a space or a colon needs :asc or :desc.
  Options follow the direction: :ignore-case :nulls-first :nulls-last
  relevance() or relevance(title:3,body:1) puts the best hit of $hasWords first.
  A sort may name a relation of --include. With totals, --sort and --limit choose the top groups.

Periods for --by:
  hourOf(FIELD,ZONE) dayOf(FIELD,ZONE) weekOf(FIELD,ZONE) monthOf(FIELD,ZONE) yearOf(FIELD,ZONE)

An index by name, as in the last example:
  This form takes values for the leading fields, and gt, gte, lt, lte or startsWith for the next.
  It lists the records in the order of the index, and follows its where and ignoreCase.
  It takes no --sort, --select, --include, --scan or --index.

The cursors for --after and --before go to standard error.
${examples(
  `find issues '{"status":{"$oneOf":["new","open"]}}' --sort createdAt:desc`,
  `find issues '{"$has":{"$one":"users","on":{"id":"owner"},"where":{"team":"web"}}}'`,
  `find issues --include '{"comments":{"$countOf":"comments","on":{"issueId":"id"}}}'`,
  `find issues '{"owner":{"$not":null}}' --by owner --sum hours`,
  `find issues --by 'weekOf(createdAt,Asia/Shanghai)' --sort count:desc --limit 3`,
  `find issues --by 'yearOf(createdAt)' --distinct owner`,
  `find issues key '{"project":"web","number":{"gte":7}}'`,
)}`;

export const UPDATE_HELP = `
Each batch commits by itself, so the earlier ones stay after an error.
${examples(`update issues '{"project":"web","status":"new"}' '{"status":"open"}' --dry-run`)}`;

export const DELETE_HELP = `
Each batch commits by itself, so the earlier ones stay after an error.
${examples(`delete issues '{"$not":{"$has":{"$one":"projects","on":{"id":"project"}}}}' --id orphans`)}`;

export const CHECK_HELP = `
To compare the records with a schema, call check() in the SDK.
${examples('check issues')}`;

export const DROP_HELP = `
A collection that others refer to cannot be dropped: first drop them, or their references.
Without a terminal, the command needs --yes. If it is interrupted, run it again.
${examples('drop copy --yes')}`;

export const EXPORT_HELP = `
The first line names the collection; jobs and SQL skip it. A file without that line imports into any
collection. A record's expiry is in its field $expiresAt.

With --declaration, the first line has the key, the indexes, the version, the shape, the checks and the
references, which must all be ready:
  {"$collection":{"format":4,"name":"users","key":["id"],"indexes":[{"name":"byMail","fields":["mail"],"unique":true}]}}
It cannot hold derive, or a schema that gives no shape. A copy has these once the application declares it.
${examples('export issues --declaration > issues.jsonl', 'export issues --records-only | jq .title')}`;

export const IMPORT_HELP = `
Files:
  JSON may be one object on each line, one array, or indented objects. Text may be compressed with gzip
  or zstd. A part of a job's output folder is read by its manifest: its text comes back unchanged, and
  its columns get the types that they would get from Parquet. Standard input is first copied to the
  temporary folder. The check for repeated keys takes 64 MiB of memory for each five million keys.

Exports:
  An export with --declaration creates the collection, and --key-fields gives the copy another key. An
  existing collection keeps its shape and version. It gets the indexes and rules that it lacks, unless
  the export has a lower version. If two collections refer to each other, import the first with
  --without-references, then the second, and then the first again. An export is not converted if it
  creates its collection, or with --raw. Records that are older than the shape need --raw, which also
  stores derived fields as the file has them.

Writes:
  By default, a stored record with the same fields and expiry stays, and one that differs stops the
  import, also if another client writes it meanwhile. Expired records are skipped.
  Lines take unique values in their order. With --replace, a line may take a value that an earlier line
  gives up, but two records cannot swap theirs. The first duplicate stops the import. All earlier lines
  are then written, and up to 750 later ones may be.
  In a collection that refers to itself, a child may come before its parent. It waits in memory (128 MiB
  in all), so an error may leave it unwritten. A circle of records is written in one transaction.

Types for --types (a dot leads into an object, and the name of an array stands for its elements):
  string   any value but an object
  number   -1.5 or 2e3, and with "--decimal ," 1.234,5; never NaN or Infinity
  bigint   digits
  boolean  true, t, yes, y, 1 and their opposites, in any case
  date     ISO 8601 with a zone, or with --utc; a day is midnight in UTC
  bytes    base64
  json     JSON in a cell
  An empty cell is null, which a key refuses; only string reads "" as an empty text.
  In CSV with semicolons, a number such as 1.234 needs --decimal.

With a shape:
  Text gets the shape's types at any depth, and a number becomes a bigint where the shape has one. A cell
  holds an array or an object as JSON, and a column address.city fills the object address. A cell that
  fits several types of a union needs --types; a text in JSON stays a text if the shape allows it.
  An empty cell without quotes is null if the shape allows null. Otherwise, and as "", it is an empty
  text if the shape allows one, and else null or a missing field.

Without a shape:
  A cell is a string, or null if it is empty and has no quotes. A column address.city stays one field,
  which a query finds by the same path. In plain JSON, a long integer stays a number if JavaScript prints
  that number with the same digits.
  The types in the key and in indexed fields must agree with the first and last 20 records of each index,
  and within the file. Plain JSON lines that need no conversion may have several types within the file.
  Without --replace, such a file also passes if it has the keys of all those records, so an interrupted
  import can be repeated.

MongoDB (relaxed or canonical):
  $oid $uuid $symbol            string
  $numberInt $numberLong        number; bigint beyond ±(2^53 - 1)
  $numberDouble $numberDecimal  number
  $date                         Date
  $binary                       Uint8Array; subtype 4 as the text of a UUID
  $timestamp                    bigint: t * 2^32 + i
  $undefined                    null
  Regular expressions, code, pointers, and min and max keys stay objects, and are reported.
  Without a flag, wrappers are converted if you pass --types, or if the file cannot be an export of Synod,
  as when its key is an $oid. An export with its first line keeps them. Otherwise the import stops and asks.
  To convert stored wrappers, stop the writers, export, and import with --extended-json --replace.

Parquet:
  Values are those that a job sees, except that a decimal with a fraction becomes a number, and a timestamp
  in UTC a Date. With --utc, a local timestamp does too. Folders such as year=2026/ add no columns.
${examples(
  'import copy issues.jsonl --from issues',
  'import users users.json.gz --key-fields _id --extended-json',
  'import products products.csv --key-fields sku --types price:number,added:date',
  'import orders orders.parquet --key-fields shop,number --dry-run',
)}`;
