import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.Scanner;
import javax.sql.DataSource;

/** Uses a JDBC driver with HikariCP, or with the driver's own pool. proxy/drivers_test.go describes the dialogue. */
public class Pool {
    public static void main(String[] args) throws SQLException {
        DataSource pool = open(args[0], "//" + args[1] + ":" + args[2] + "/" + args[5], args[3], args[4]);
        try (Connection db = pool.getConnection()) {
            System.out.println(db.getMetaData().getDriverName() + " " + db.getMetaData().getDriverVersion());
        }
        for (Scanner lines = new Scanner(System.in); lines.hasNextLine(); ) {
            lines.nextLine();
            // The pool resets both settings when it gets the connection back.
            try (Connection db = pool.getConnection()) {
                if (!db.isValid(60)) {
                    throw new SQLException("the ping has failed");
                }
                db.setTransactionIsolation(Connection.TRANSACTION_READ_COMMITTED);
                db.setAutoCommit(false);
                write(db, "UPDATE counter SET n = n + ? WHERE id = 1");
                System.out.println("open");
                lines.nextLine();
                db.commit();
            }
            try (Connection db = pool.getConnection()) {
                write(db, "INSERT INTO t (v) VALUES (?)");
            }
            System.out.println(read(pool));
        }
        System.exit(0); // the driver's own pool has threads
    }

    /** The mode is the scheme of the driver's URLs, or mariadb-pool. */
    static DataSource open(String mode, String address, String user, String password) throws SQLException {
        if (mode.equals("mariadb-pool")) {
            var pool = new org.mariadb.jdbc.MariaDbPoolDataSource();
            pool.setUser(user);
            pool.setPassword(password);
            pool.setUrl("jdbc:mariadb:" + address);
            return pool;
        }
        var pool = new HikariDataSource();
        pool.setJdbcUrl("jdbc:" + mode + ":" + address);
        pool.setUsername(user);
        pool.setPassword(password);
        return pool;
    }

    static void write(Connection db, String sql) throws SQLException {
        try (PreparedStatement statement = db.prepareStatement(sql)) {
            statement.setInt(1, 1);
            statement.executeUpdate();
        }
    }

    static int read(DataSource pool) throws SQLException {
        try (Connection db = pool.getConnection()) {
            db.setReadOnly(true);
            try (PreparedStatement statement = db.prepareStatement("SELECT n FROM counter WHERE id = 1");
                    ResultSet rows = statement.executeQuery()) {
                rows.next();
                return rows.getInt(1);
            }
        }
    }
}
