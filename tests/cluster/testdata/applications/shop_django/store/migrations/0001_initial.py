from django.db import migrations, models


class Migration(migrations.Migration):
    """The test has created and filled the table."""

    operations = [
        migrations.SeparateDatabaseAndState(
            state_operations=[
                migrations.CreateModel(
                    "Order",
                    [("id", models.IntegerField(primary_key=True)), ("created", models.CharField(max_length=128))],
                    options={"db_table": "orders"},
                )
            ]
        )
    ]
