"""Installs the applications that come with Django, or uses them: django_site.py HOST USER PASSWORD install|use"""

import datetime
import sys

import django
from django.conf import settings
from django.core.management import call_command
from django.db import connection, migrations
from django.db.migrations.state import ProjectState
from django.utils import timezone

host, user, password, action = sys.argv[1:]
settings.configure(
    DATABASES={"default": {"ENGINE": "django.db.backends.mysql", "HOST": host, "USER": user, "PASSWORD": password, "NAME": user}},
    INSTALLED_APPS=["django.contrib." + name for name in "admin auth contenttypes sessions sites flatpages redirects".split()],
    SECRET_KEY="lab-only",
    USE_TZ=True,
    TIME_ZONE="Europe/Berlin",
)
django.setup()


class Audit(migrations.Migration):
    """What a project adds to the migrations of Django. The function has neither DETERMINISTIC nor READS SQL DATA."""

    operations = [
        migrations.RunSQL(
            [
                "CREATE TABLE audit (id INT AUTO_INCREMENT PRIMARY KEY, entry TEXT)",
                "CREATE FUNCTION describe_user(name TEXT) RETURNS TEXT RETURN CONCAT(name, ' ', (SELECT COUNT(*) FROM auth_user))",
                "CREATE TRIGGER audit_user AFTER INSERT ON auth_user FOR EACH ROW INSERT INTO audit (entry) VALUES (describe_user(NEW.username))",
            ]
        )
    ]


def install():
    call_command("migrate", verbosity=0)
    call_command("createcachetable", "cache")
    with connection.schema_editor() as editor:
        Audit("audit", "auth").apply(ProjectState(), editor)


def use():
    """Adds a user who joins on 1 July in UTC, but on 2 July in Berlin. Prints what Django and the trigger have."""
    from django.contrib.auth.models import User

    joined = datetime.datetime(2020, 7, 1, 22, 30, tzinfo=datetime.timezone.utc)
    User.objects.create(username=f"user{User.objects.count()}", date_joined=joined)
    by_date = User.objects.filter(date_joined__date=timezone.localdate(joined)).count()
    days = [day.date().isoformat() for day in User.objects.datetimes("date_joined", "day")]
    with connection.cursor() as cursor:
        cursor.execute("SELECT entry FROM audit ORDER BY id")
        print(by_date, *days, *(row[0] for row in cursor), sep=", ")


{"install": install, "use": use}[action]()
