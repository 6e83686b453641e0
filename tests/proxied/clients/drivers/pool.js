// Uses the pool of the driver mariadb or mysql2. proxy/drivers_test.go describes the dialogue.
import { findPackageJSON } from "node:module";
import { createInterface } from "node:readline";

const [name, host, port, user, password, database] = process.argv.slice(2);
const driver = await import(name === "mysql2" ? "mysql2/promise" : name);
const { default: about } = await import(findPackageJSON(name, import.meta.url), { with: { type: "json" } });
const pool = driver.createPool({ host, port: Number(port), user, password, database });
const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

console.log(name, about.version);
while (!(await lines.next()).done) {
  const connection = await pool.getConnection();
  await connection.ping();
  await connection.beginTransaction();
  await connection.execute("UPDATE counter SET n = n + ? WHERE id = 1", [1]);
  console.log("open");
  await lines.next();
  await connection.commit();
  await connection.reset();
  await connection.release();
  await pool.execute("INSERT INTO t (v) VALUES (?)", [1]);
  const result = await pool.query("SELECT n FROM counter WHERE id = ?", [1]);
  console.log(String(result.flat()[0].n));
}
await pool.end();
