-- What mariadb-dump alone loses or changes, and each kind of object.
SET time_zone = '+02:00', sql_mode = 'NO_AUTO_VALUE_ON_ZERO';
CREATE USER owner@'%' IDENTIFIED BY 'a', gone@localhost;
CREATE USER `o'hara`@'10.%' IDENTIFIED BY 'b' WITH MAX_USER_CONNECTIONS 5 ACCOUNT LOCK;
CREATE USER expired@'%' IDENTIFIED BY 'c' PASSWORD EXPIRE;
CREATE USER monthly@'%' IDENTIFIED BY 'c' REQUIRE SSL PASSWORD EXPIRE INTERVAL 30 DAY;
CREATE DATABASE shop CHARACTER SET utf8mb4;
USE shop;
GRANT ALL ON shop.* TO owner@'%';

CREATE TABLE measures (
  id INT AUTO_INCREMENT PRIMARY KEY, f FLOAT DEFAULT 1.2345678, g FLOAT(9,3), d DOUBLE, n DECIMAL(30,10), b BLOB, l VARCHAR(20) CHARACTER SET latin1,
  w TEXT CHARACTER SET utf16, t TEXT, j JSON, at TIMESTAMP(6) NULL, day DATE, y YEAR, bits BIT(64), p POINT, ip INET6, u UUID,
  e ENUM('', '1', 'b'), hidden INT INVISIBLE, twice INT AS (2 * hidden) VIRTUAL INVISIBLE, UNIQUE (l)
);
INSERT INTO measures (id, f, g, d, n, b, l, w, t, j, at, day, y, bits, p, ip, u, e, hidden) VALUES
  (0, 16777215, 123456.789, 0.1e0 + 0.2e0, 1.5, x'00090a0d0a1a22275cffc3', 'é', '😀', 'NULL', '{"a": "\\n"}', '2020-10-25 02:30:00.5', '0000-00-00',
   0, 18446744073709551615, POINT(1.1, 2), '::1', '123e4567-e89b-12d3-a456-426655440000', 2, 4),
  (1, 3.402823466e38, NULL, NULL, NULL, '', NULL, NULL, '\\\'); --\r\n', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 0, NULL),
  (2, 1.0000001, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO measures (id, f, b) SELECT seq, RAND(seq), REPEAT(UNHEX(SHA2(seq, 256)), 30) FROM seq_3_to_1500;
CREATE DEFINER = owner@'%' TRIGGER rounded BEFORE INSERT ON measures FOR EACH ROW SET NEW.f = ROUND(NEW.f);

CREATE TABLE plain (id INT AUTO_INCREMENT PRIMARY KEY, b BLOB, t TEXT, at TIMESTAMP NULL, e ENUM('a'), d DOUBLE, n INT, twice INT AS (2 * n) STORED) ENGINE=MyISAM;
INSERT INTO plain (id, b, t, at, e, d, n) VALUES (0, x'00090a0d0a1a22275cffc3', '😀\r\n', '2020-10-25 02:30:00', 0, 0.1e0 + 0.2e0, 1);
CREATE TABLE moods (id INT PRIMARY KEY, mood ENUM('😀', '😢', 'why?') DEFAULT '😢' COMMENT 'a, b', sign VARCHAR(3) DEFAULT '👍', tags SET('🐟', 'x'));
INSERT INTO moods VALUES (1, '😀', 'a', '🐟,x'), (2, '😢', '?', ''), (3, 'why?', NULL, NULL);

CREATE TABLE prices (id INT PRIMARY KEY, price INT) WITH SYSTEM VERSIONING;
INSERT INTO prices VALUES (1, 10), (2, 20);
UPDATE prices SET price = 11 WHERE id = 1;
DELETE FROM prices WHERE id = 2;
CREATE TABLE rates (id INT PRIMARY KEY, rate FLOAT, since TIMESTAMP(6) AS ROW START, till TIMESTAMP(6) AS ROW END, PERIOD FOR SYSTEM_TIME (since, till))
  WITH SYSTEM VERSIONING;
INSERT INTO rates (id, rate) VALUES (1, 1.2345678);
UPDATE rates SET rate = 2;

CREATE TABLE a_child (id INT PRIMARY KEY, measure INT, FOREIGN KEY (measure) REFERENCES measures (id));
INSERT INTO a_child VALUES (1, 2);
CREATE TABLE parts (id INT PRIMARY KEY) ENGINE=Aria PARTITION BY HASH (id) (PARTITION a, PARTITION b);
INSERT INTO parts SELECT seq FROM seq_1_to_10;
CREATE SEQUENCE numbers NOCACHE;
CREATE TABLE tickets (id INT PRIMARY KEY DEFAULT NEXTVAL(numbers));
INSERT INTO tickets VALUES ();
CREATE DEFINER = owner@'%' FUNCTION half(n INT) RETURNS INT DETERMINISTIC RETURN n DIV 2;
CREATE PROCEDURE nothing() DO 1;
CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS '2030-01-01' DO CALL nothing();
CREATE VIEW z_inner AS SELECT half(id) AS id, EXTRACT(YEAR FROM at) AS y, TRIM(BOTH 'x' FROM t) AS t FROM plain;
CREATE DEFINER = owner@'%' VIEW a_outer AS WITH RECURSIVE c (n) AS (SELECT 1 UNION SELECT n + 1 FROM c WHERE n < 3), d AS (SELECT * FROM z_inner)
  SELECT n, j.v FROM c, d, JSON_TABLE('[1]', '$[*]' COLUMNS (v INT PATH '$')) j;

CREATE ROLE reader, writer;
CREATE ROLE orphan WITH ADMIN gone@localhost;
GRANT SELECT ON shop.* TO reader;
GRANT UPDATE (price) ON shop.prices TO writer;
GRANT EXECUTE ON PROCEDURE shop.nothing TO orphan;
GRANT SELECT ON mysql.proc TO reader;
GRANT reader TO writer;
GRANT writer TO owner@'%' WITH ADMIN OPTION;
INSERT INTO mysql.roles_mapping VALUES ('%', 'monthly', 'orphan', 'N');
FLUSH PRIVILEGES;
DROP USER gone@localhost;
SET DEFAULT ROLE writer FOR owner@'%';
GRANT SELECT ON shop.moods TO PUBLIC;
