package transfer

import (
	"strings"
	"testing"

	"holdfast/internal/base/sqltext"
)

func TestMove(t *testing.T) {
	t.Parallel()
	m := move{from: "shop", to: "copy", objects: map[string]bool{"orders": true, "shop": true, "f": true}}
	const leftOut, same = "left out", "same"
	for _, c := range []struct {
		kind                kind
		sqlMode, text, want string
	}{
		{text: "DELETE FROM shop.orders, `shop` . /* x */ tmp", want: "DELETE FROM `copy`.orders, `copy` . /* x */ tmp"},
		{text: "CREATE DEFINER=`shop`@`%` PROCEDURE p() DROP VIEW shop.v", want: "CREATE DEFINER=`shop`@`%` PROCEDURE p() DROP VIEW `copy`.v"},
		{text: "SELECT 'it\\'s shop.orders', \"shop.x\", @shop.x, workshop.x, SHOP.x # shop.orders", want: same},
		{text: "SELECT 1--shop.f() /*!50000 + shop.f() */ -- shop.f()", want: "SELECT 1--`copy`.f() /*!50000 + `copy`.f() */ -- shop.f()"},
		{sqlMode: "ANSI_QUOTES,NO_BACKSLASH_ESCAPES", text: `SELECT '\' FROM "shop".t`, want: "SELECT '\\' FROM `copy`.t"},
		{sqlMode: "MSSQL", text: "DELETE FROM [shop].t", want: "DELETE FROM `copy`.t"},
		{text: "SELECT shop.id, shop.shop.id FROM (shop.shop)", want: "SELECT shop.id, `copy`.shop.id FROM (`copy`.shop)"},
		{text: "SELECT shop.orders FROM shop", want: leftOut},
		{kind: viewKind, text: "select `shop`.`orders` from `shop`", want: same},
		{text: "SELECT EXTRACT(DAY FROM shop.created) FROM shop", want: leftOut},
		{text: "PREPARE s FROM CONCAT('DELETE FROM ', 'shop', '.t')", want: leftOut},
		{text: `EXECUTE IMMEDIATE 'DELETE FROM\nshop.t'`, want: leftOut},
		{text: "EXECUTE IMMEDIATE 'DELETE FROM shops'", want: same},
	} {
		s, got := sqltext.Split(c.text, c.sqlMode), leftOut
		if m.apply(s, &object{kind: c.kind, text: c.text}) {
			got = strings.Replace(s.String(), c.text, same, 1)
		}
		if got != c.want {
			t.Errorf("%s\ngot  %s\nwant %s", c.text, got, c.want)
		}
	}
}

func TestMoveTrigger(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"CREATE DEFINER=`trigger`@`on` trigger a.on before insert on a . on for each row do 1": "CREATE DEFINER=`trigger`@`on` trigger `on` before insert on `t` for each row do 1",
		"CREATE TRIGGER IF NOT EXISTS `a`.x /* ON y */ AFTER DELETE ON`y`FOR EACH ROW DO 1":    "CREATE TRIGGER IF NOT EXISTS `x` /* ON y */ AFTER DELETE ON`t`FOR EACH ROW DO 1",
	} {
		s := sqltext.Split(text, "")
		if moveTrigger(s, "t"); s.String() != want {
			t.Errorf("got  %s\nwant %s", s, want)
		}
	}
}
