<?php
// Connects for each round, as a web request does. proxy/drivers_test.go describes the dialogue.
// The mode is pdo or mysqli, alone or followed by -persistent; or mysqli-compress.
[, $mode, $host, $port, $user, $password, $database] = $argv;
$isPersistent = str_ends_with($mode, '-persistent');

function pause(): void
{
    echo "open\n";
    fgets(STDIN);
}

function usePdo(PDO $db): int
{
    $db->beginTransaction();
    $db->prepare('UPDATE counter SET n = n + ? WHERE id = 1')->execute([1]);
    pause();
    $db->commit();
    $db->prepare('INSERT INTO t (v) VALUES (?)')->execute([1]);
    return $db->query('SELECT n FROM counter WHERE id = 1')->fetchColumn();
}

function useMysqli(mysqli $db): int
{
    $db->set_charset('utf8mb4');
    $db->begin_transaction();
    $db->prepare('UPDATE counter SET n = n + ? WHERE id = 1')->execute([1]);
    pause();
    $db->commit();
    $db->execute_query('INSERT INTO t (v) VALUES (?)', [1]);
    return $db->query('SELECT n FROM counter WHERE id = 1')->fetch_column();
}

echo 'PHP ', PHP_VERSION, "\n";
while (fgets(STDIN) !== false) {
    if (str_starts_with($mode, 'pdo')) {
        $db = new PDO("mysql:host=$host;port=$port;dbname=$database", $user, $password, [PDO::ATTR_PERSISTENT => $isPersistent]);
        $n = usePdo($db);
    } else {
        $db = new mysqli();
        $flags = $mode === 'mysqli-compress' ? MYSQLI_CLIENT_COMPRESS : 0;
        $db->real_connect(($isPersistent ? 'p:' : '') . $host, $user, $password, $database, (int) $port, flags: $flags);
        $n = useMysqli($db);
    }
    unset($db);
    echo "$n\n";
}
