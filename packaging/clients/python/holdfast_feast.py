"""A MySQL online store for Feast that survives a failover of the database.

Put this file and holdfast_retry.py where Feast can import them, and name the class in
feature_store.yaml:

    online_store:
        type: holdfast_feast.HoldfastMySQLOnlineStore
        host: 192.168.205.70
        user: feast
        password: ...
        database: feast
"""

import threading
from typing import Literal

import pymysql
from feast.infra.online_stores.mysql_online_store.mysql import MySQLOnlineStore, MySQLOnlineStoreConfig

from holdfast_retry import PerThread, transaction


class HoldfastMySQLOnlineStoreConfig(MySQLOnlineStoreConfig):
    """Feast finds this class by its name: that of the store, and Config."""

    type: Literal["holdfast_feast.HoldfastMySQLOnlineStore"] = "holdfast_feast.HoldfastMySQLOnlineStore"
    read_timeout: int = 2  # seconds; longer than the longest query


class HoldfastMySQLOnlineStore(MySQLOnlineStore):
    """Feast's own store, with timeouts, a connection for each thread, and repeated calls.

    Calls may run twice: reads change nothing, and Feast writes features with upserts. Only if a failover
    interrupts the deletion of a table, Feast reports that its index does not exist.
    """

    def __init__(self):
        super().__init__()
        self._call = threading.local()  # config and connection of the call that runs in a thread
        self._connection = PerThread(lambda: connect(self._call.config.online_store))

    def _get_conn(self, config):
        return self._call.connection

    def _repeat(self, method, config, *args, **kwargs):
        def work(connection):
            self._call.connection = connection
            return method(config, *args, **kwargs)

        self._call.config = config
        return transaction(self._connection, work, repeatable=True)

    def online_read(self, config, *args, **kwargs):
        return self._repeat(super().online_read, config, *args, **kwargs)

    def online_write_batch(self, config, *args, **kwargs):
        return self._repeat(super().online_write_batch, config, *args, **kwargs)

    def update(self, config, *args, **kwargs):
        return self._repeat(super().update, config, *args, **kwargs)

    def teardown(self, config, *args, **kwargs):
        return self._repeat(super().teardown, config, *args, **kwargs)


def connect(store):
    """Opens a connection with the settings of the store, and the defaults of Feast."""
    return pymysql.connect(
        host=store.host or "127.0.0.1", port=store.port or 3306, database=store.database or "feast",
        user=store.user or "test", password=store.password or "test",
        autocommit=True, connect_timeout=1, read_timeout=store.read_timeout, write_timeout=store.read_timeout)
