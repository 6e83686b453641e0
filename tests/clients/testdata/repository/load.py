"""Writes and reads a feature with Feast itself, for the lines that the example clients also read.

    load.py TYPE DIRECTORY

TYPE is the type of the online store. DIRECTORY gets feature_store.yaml and the registry.
"""

import os
import sys
from pathlib import Path

import pandas
import pymysql
from feast import Entity, FeatureStore, FeatureView, Field, FileSource, ValueType
from feast.types import Int64, String

store_type, directory = sys.argv[1:]
host, _, port = os.environ["CHAOS_ADDRESS"].rpartition(":")
with pymysql.connect(host=host, port=int(port)) as connection:
    connection.cursor().execute("CREATE DATABASE IF NOT EXISTS feast")

# The other settings are left out, because both types must have the same defaults.
Path(directory, "feature_store.yaml").write_text(f"""
project: test
provider: local
registry: registry.db
entity_key_serialization_version: 3
online_store:
    type: {store_type}
    host: {host}
    port: {port}
""")
store = FeatureStore(directory)
entity = Entity(name="id", value_type=ValueType.INT64)
store.apply([entity, FeatureView(
    name="writes", entities=[entity], schema=[Field(name="id", dtype=Int64), Field(name="run", dtype=String)],
    source=FileSource(path="unused.parquet", timestamp_field="written"))])

for line in sys.stdin:
    run, key = line.split()
    row = {"id": int(key), "run": run}
    try:
        store.write_to_online_store("writes", pandas.DataFrame([{**row, "written": pandas.Timestamp.now("UTC")}]))
        features = store.get_online_features(["writes:run"], [{"id": row["id"]}]).to_dict()
    except pymysql.Error as error:
        print("error", *error.args, flush=True)
        continue
    assert features["run"] == [run], features
    print("ok", host, flush=True)
