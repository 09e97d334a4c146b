-- Wrote the files of this folder but arrow-*, with DuckDB 1.5.2.
COPY (
  SELECT true AS bool, -8::TINYINT AS tiny, 4294967295::UINTEGER AS unsigned, 5::BIGINT AS small,
    -9007199254740993::BIGINT AS big, 18446744073709551615::UBIGINT AS ubig, 1.5::FLOAT AS float, 0.1::DOUBLE AS double,
    0.3::DECIMAL(4, 1) AS tenths, -1234.56::DECIMAL(18, 2) AS price, 12345678901234567890.12::DECIMAL(38, 2) AS wide,
    1.5::DECIMAL(38, 18) AS padded, 12345678901234567890123::DECIMAL(38, 0) AS whole, '北京 €' AS text, '\xFF\x00'::BLOB AS blob,
    DATE '1969-12-31' AS date, 'infinity'::DATE AS never, TIME '13:14:15.000016' AS time,
    TIMESTAMP '1969-12-31 23:59:59.999999' AS local, TIMESTAMPTZ '2026-01-02 03:04:05+01' AS instant,
    TIMESTAMP_NS '2026-01-02 03:04:05.123456789' AS nanos, 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'::UUID AS uuid,
    'b'::ENUM('a', 'b') AS enum, '{"id":9007199254740993}'::JSON AS json, [1, NULL, 9007199254740993] AS list,
    {'day': DATE '2026-01-02', 'prices': [[1.25]]} AS struct, MAP {'k': 7::BIGINT} AS map
  UNION ALL BY NAME SELECT false AS bool
) TO 'types.parquet';
COPY (SELECT 1 AS id, INTERVAL 1 DAY AS span) TO 'interval.parquet';
CREATE TABLE rows AS SELECT range AS id, 'city ' || range % 3 AS city FROM range(5000);
COPY rows TO 'groups.parquet' (COMPRESSION zstd, ROW_GROUP_SIZE 2048, PARQUET_VERSION v2);
COPY (FROM rows LIMIT 50) TO 'snappy.parquet' (COMPRESSION snappy);
COPY (FROM rows LIMIT 50) TO 'gzip.parquet' (COMPRESSION gzip);
COPY (FROM rows LIMIT 50) TO 'brotli.parquet' (COMPRESSION brotli);
COPY (FROM rows LIMIT 50) TO 'lz4.parquet' (COMPRESSION lz4);
COPY (FROM rows LIMIT 50) TO 'uncompressed.parquet' (COMPRESSION uncompressed);
COPY (FROM rows LIMIT 0) TO 'empty.parquet';
COPY (SELECT range % 100 AS id, 'city ' || range % 3 AS city FROM range(30000)) TO 'rows.csv.zst';
COPY (
  SELECT nullif(range % 300, 7) AS n, 'city ' || nullif(range // 50 % 9, 3) AS city, DATE '2026-01-01' + (range % 5)::INT AS day,
    nullif(range, 9) / 4 AS quarter, NULL::INT AS nothing, 'one' AS same
  FROM range(2500)
) TO 'pages.parquet' (COMPRESSION gzip);
