from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("store", "0001_initial")]
    operations = [
        migrations.AddIndex("Order", models.Index(fields=["created"], name="by_created")),
        migrations.AddField("Order", "note", models.CharField(max_length=40, null=True)),
        migrations.CreateModel("Coupon", [("id", models.AutoField(primary_key=True))], options={"db_table": "coupons"}),
        migrations.AddField("Coupon", "order", models.ForeignKey("store.Order", models.PROTECT, null=True)),
    ]
