"""Uses the stores of MLflow, which run their migrations when they are first opened: mlflow_store.py HOST USER PASSWORD DIRECTORY"""

import os
import sys

os.environ.update(MLFLOW_DISABLE_TELEMETRY="true", DO_NOT_TRACK="true")  # before the import

import mlflow

host, user, password, artifacts = sys.argv[1:]
uri = f"mysql+pymysql://{user}:{password}@{host}/{user}"
os.chdir(artifacts)
client = mlflow.MlflowClient(tracking_uri=uri, registry_uri=uri)
run = client.create_run("0").info.run_id
client.log_metric(run, "loss", 0.25)
client.set_terminated(run)
client.create_registered_model("model-" + run)
print(len(client.search_runs(["0"], "metrics.loss < 0.5")), "runs,", len(client.search_registered_models()), "models")
