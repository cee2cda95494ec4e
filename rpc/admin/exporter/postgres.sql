-- This script loads the export chat.jsonl into PostgreSQL, and counts the
-- messages of each day in UTC. Run it with psql -f.
--
-- It reads CSV, because the default format of \copy would consume the
-- backslashes of JSON. PostgreSQL rejects the character U+0000, which the data of
-- an application could contain. In that case, remove it from the file first.
CREATE TABLE lines (line jsonb);
\copy lines FROM 'chat.jsonl' WITH (FORMAT csv, QUOTE e'\x01', DELIMITER e'\x02', ENCODING 'UTF8')
CREATE VIEW messages AS
  SELECT (line ->> 'time')::timestamptz AS time, line ->> 'sender' AS sender, line ->> 'text' AS text, line FROM lines
  WHERE line ? 'id' AND NOT line ? 'deleted';
SELECT date(time AT TIME ZONE 'UTC') AS day, count(*) FROM messages GROUP BY day ORDER BY day;
