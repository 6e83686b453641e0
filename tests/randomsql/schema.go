package randomsql

// Schema returns the input of the client that creates the databases, with some rows. No statement fails.
func Schema() string {
	odd := quote(Odd)
	return "CREATE DATABASE " + Shop + " CHARACTER SET utf8mb4;\n" + script([]string{
		"CREATE DATABASE " + odd + " CHARACTER SET utf8mb4 COLLATE utf8mb4_bin COMMENT 'odd'",
		"CREATE TABLE customers (id INT PRIMARY KEY, name VARCHAR(60), referrer INT," +
			" changed TIMESTAMP(6) NOT NULL DEFAULT NOW(6) ON UPDATE NOW(6), FOREIGN KEY (referrer) REFERENCES customers (id) ON DELETE SET NULL)",
		"CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY, customer INT NOT NULL, price DECIMAL(12, 2) CHECK (price >= 0), note TEXT," +
			" gross DECIMAL(14, 2) AS (price * 1.19) STORED, is_large BOOL AS (price > 500) VIRTUAL, KEY (is_large)," +
			" CONSTRAINT `of customer` FOREIGN KEY (customer) REFERENCES customers (id) ON DELETE CASCADE ON UPDATE CASCADE)",
		"CREATE TABLE `order items` (`order` INT, `no.` INT, `a``b` VARCHAR(60), PRIMARY KEY (`order`, `no.`)," +
			" FOREIGN KEY (`order`) REFERENCES orders (id) ON DELETE CASCADE)",
		"CREATE TABLE audit (id BIGINT AUTO_INCREMENT PRIMARY KEY, what VARCHAR(200), at DATETIME(6) DEFAULT NOW(6), token UUID DEFAULT UUID())",
		"CREATE TRIGGER ordered AFTER INSERT ON `orders` FOR EACH ROW INSERT INTO audit (what) VALUES (CONCAT('order ', NEW.id))",
		"CREATE TABLE readings (id INT PRIMARY KEY, n INT, s VARCHAR(60)) PARTITION BY RANGE (id)" +
			" (PARTITION p100 VALUES LESS THAN (100), PARTITION p200 VALUES LESS THAN (200), PARTITION p300 VALUES LESS THAN (300))",
		"CREATE TABLE hashed (id INT PRIMARY KEY, n INT, s VARCHAR(60)) PARTITION BY HASH (id) PARTITIONS 3",
		"CREATE TABLE prices (id INT PRIMARY KEY, n INT, s VARCHAR(60)) WITH SYSTEM VERSIONING",
		"CREATE TABLE " + odd + ".`no key` (n INT, s VARCHAR(60))",
		"CREATE TABLE " + odd + ".`all types` (id INT PRIMARY KEY, f FLOAT, d DOUBLE, bits BIT(9), e ENUM('a', 'b''c'), st SET('x', 'y'), y YEAR," +
			" t TIME(3), ts TIMESTAMP(6) NULL, bin VARBINARY(20), lb LONGBLOB, l1 VARCHAR(20) CHARACTER SET latin1, j JSON, g GEOMETRY, ip INET6," +
			" hidden INT INVISIBLE, words TEXT, FULLTEXT (words))",
		"CREATE SEQUENCE tickets INCREMENT BY 0 CACHE 5",
		"CREATE VIEW totals AS SELECT customer, SUM(price) AS total FROM orders GROUP BY customer",
		"CREATE FUNCTION twice(x INT) RETURNS INT DETERMINISTIC RETURN 2 * x",
		"CREATE PROCEDURE note(x INT) BEGIN\n  -- a comment\n  INSERT INTO audit (what) VALUES (twice(x));\nEND",
		"INSERT INTO customers (id, name) SELECT seq, CONCAT('customer ', seq) FROM seq_0_to_39",
		"INSERT INTO orders (customer, price) SELECT seq % 40, seq * 7 FROM seq_1_to_100",
		"INSERT INTO readings SELECT seq, seq, 'first' FROM seq_0_to_299_step_7",
	})
}
