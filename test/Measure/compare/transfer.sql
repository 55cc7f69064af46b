-- One statement. The index gives both rows in order, so two transfers do not deadlock.
\set giver random(0, :keys - 1)
\set taker (:giver + random(1, :keys - 1)) % :keys
\set amount random(1, 9)
UPDATE accounts SET balance = balance + :amount * CASE id WHEN :giver THEN -1 ELSE 1 END WHERE id IN (:giver, :taker);
