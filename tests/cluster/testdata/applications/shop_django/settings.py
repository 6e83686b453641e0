import os

DATABASES = {
    "default": {"ENGINE": "django.db.backends.mysql", "NAME": "shop"}
    | {key: os.environ["DB_" + key] for key in ("HOST", "USER", "PASSWORD")}
}
INSTALLED_APPS = ["store"]
SECRET_KEY = "lab-only"
