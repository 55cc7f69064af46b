\set key random(0, :keys - 102)
SELECT k, v FROM kv WHERE k >= 'k' || lpad(:key::text, 8, '0') ORDER BY k LIMIT 100;
