# Uses DBD::mysql or DBD::MariaDB with the cache of connections of DBI. proxy/drivers_test.go describes the dialogue.
use v5.36;
use DBI;

my ($driver, $host, $port, $user, $password, $database) = @ARGV;
$| = 1;

say "DBD::$driver ", DBI->install_driver($driver)->{Version};
while (<STDIN>) {
    # It pings a connection that it has cached.
    my $db = DBI->connect_cached("DBI:$driver:database=$database;host=$host;port=$port", $user, $password, { RaiseError => 1 });
    $db->begin_work;
    $db->prepare_cached('UPDATE counter SET n = n + ? WHERE id = 1')->execute(1);
    say 'open';
    <STDIN>;
    $db->commit;
    $db->do('INSERT INTO t (v) VALUES (?)', undef, 1);
    say $db->selectrow_array('SELECT n FROM counter WHERE id = 1');
}
