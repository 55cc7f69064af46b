\set key random(0, :keys - 1)
INSERT INTO kv VALUES ('k' || lpad(:key::text, 8, '0'), repeat('v', 256)::bytea)
ON CONFLICT (k) DO UPDATE SET v = excluded.v;
