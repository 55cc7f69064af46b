\set key random(0, :keys - 1)
SELECT v FROM kv WHERE k = 'k' || lpad(:key::text, 8, '0');
