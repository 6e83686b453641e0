"""Adds an index to the orders, and coupons."""

import sqlalchemy as sa
from alembic import op

revision = "coupons"
down_revision = None


def upgrade():
    op.create_table("coupons", sa.Column("id", sa.Integer, primary_key=True), sa.Column("order_id", sa.Integer))
    op.create_foreign_key("coupons_order", "coupons", "orders", ["order_id"], ["id"])
    op.add_column("orders", sa.Column("note", sa.String(40)))
    op.create_index("by_created", "orders", ["created"])
