"""The manage.py of any Django project. The variables DB_HOST, DB_USER and DB_PASSWORD lead to the database shop."""

import os
import sys

from django.core.management import execute_from_command_line

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "settings")
execute_from_command_line(sys.argv)
