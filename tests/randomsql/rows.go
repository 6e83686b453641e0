package randomsql

import "fmt"

// rowActions returns the actions that change rows.
func (g *Generator) rowActions() []action {
	id, n, text, table := g.random.IntN(60), g.random.IntN(1000), g.text(), g.plainTable()
	noKey, allTypes := quote(Odd)+".`no key`", quote(Odd)+".`all types`"
	return []action{
		sql("INSERT INTO customers (id, name, referrer) VALUES (%d, %s, (SELECT MIN(customer) FROM orders)) ON DUPLICATE KEY UPDATE name = %[2]s", id, text),
		sql("UPDATE customers SET id = %d WHERE id = %d", 60+n, id),
		sql("DELETE FROM customers WHERE id = %d", id),
		sql("INSERT INTO orders (customer, price, note) SELECT id, RAND() * 1000, %s FROM customers WHERE id %% 7 = %d", text, id%7),
		sql("UPDATE orders JOIN customers ON customers.id = customer SET price = price + %d, name = %s WHERE customer %% 9 = %d", n, text, id%9),
		sql("REPLACE INTO `order items` SELECT id, %d, %s FROM orders ORDER BY RAND() LIMIT 10", id%3, text),
		sql("DELETE FROM orders ORDER BY RAND() LIMIT 3"),
		sql("REPLACE INTO %s (id, n, s) SELECT seq, seq * %d, %s FROM seq_%d_to_%d", table, id, text, n%250, n%250+id),
		sql("INSERT IGNORE INTO %s (id, n, s) VALUES (%d, %d, %s), (%d, NULL, NULL)", table, id, n, text, n%300),
		sql("UPDATE %s SET n = %d, s = %s WHERE id %% 5 = %d", table, n, text, id%5),
		sql("DELETE FROM %s WHERE id %% 11 = %d", table, id%11),
		sql("INSERT INTO %s VALUES (%d, %s), (%[2]d, %[3]s), (NULL, NULL)", noKey, id%4, text),
		sql("DELETE FROM %s WHERE n <=> NULLIF(%d, 4) LIMIT 1", noKey, id%5),
		sql("REPLACE INTO %s (id, f, d, bits, e, st, y, t, ts, bin, lb, l1, j, g, ip, hidden, words) VALUES (%d, RAND(), RAND() * 1e300, %d, 2, 3, 2027,"+
			" '-12:00:00.5', NOW(6), RANDOM_BYTES(20), REPEAT(RANDOM_BYTES(100), %d), 'größe', JSON_OBJECT('a', %s), POINT(RAND(), 1), '::1', %[4]d, %[5]s)",
			allTypes, id%10, n%512, n, text),
		sql("INSERT INTO audit (what) VALUES (NEXTVAL(tickets))"),
		sql("SELECT NEXTVAL(tickets)"),
		sql("CALL note(%d)", n),
		g.transaction,
		// These fail, the first after it has written rows.
		sql("INSERT INTO hashed VALUES (%d, 1, 'a'), (%[1]d, 2, 'b')", 1000+n),
		sql("INSERT INTO orders (customer, price) VALUES (%d, %d)", pick(g, -1, id), -n-1),
	}
}

// plainTable returns a table with the columns id, n and s.
func (g *Generator) plainTable() string {
	if len(g.tables) > 0 && g.random.IntN(2) == 0 {
		return pick(g, g.tables...)
	}
	return pick(g, "readings", "hashed", "prices")
}

// transaction writes several tables, and takes back nothing, a part, or all.
func (g *Generator) transaction() []string {
	write := func() string {
		return fmt.Sprintf("REPLACE INTO %s (id, n, s) VALUES (%d, 1, %s)", g.plainTable(), g.random.IntN(300), g.text())
	}
	return []string{"BEGIN", write(), "SAVEPOINT half", write(), "CALL note(0)", pick(g, "DO 0", "ROLLBACK TO half", "ROLLBACK"), write(), "COMMIT"}
}
