package config_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"holdfast/cluster/config"
	"holdfast/packaging"
)

// secretLetters are in no message, so that a single one reveals a part of a secret.
const secretLetters = "Qäöüß§"

type generator struct{ *rand.Rand }

// forSeeds checks a property with fixed seeds. The name of a failed test has its seed.
func forSeeds(t *testing.T, n uint64, check func(*testing.T, generator)) {
	t.Parallel()
	for seed := range n {
		if !t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { check(t, generator{rand.New(rand.NewPCG(seed, 0))}) }) {
			return
		}
	}
}

func (g generator) pick(texts ...string) string { return texts[g.IntN(len(texts))] }

func (g generator) mixCase(text string) string {
	return g.pick(text, strings.ToUpper(text), strings.ToUpper(text[:1])+text[1:])
}

func (g generator) secret(specials string) string {
	letters := strings.Split(secretLetters, "")
	text := g.pick(letters...)
	for range g.IntN(8) {
		text += g.pick(g.pick(letters...), g.pick(strings.Split(specials, "")...))
	}
	return text + g.pick(letters...)
}

// values returns the settings of a valid file, in their plain spelling and as people type them.
func (g generator) values() (plain, typed map[string]string) {
	plain, typed = map[string]string{}, map[string]string{}
	set := func(key, value string, others ...string) {
		plain[key], typed[key] = value, g.pick(append(others, value)...)
	}
	setList := func(key string, items []string) {
		set(key, strings.Join(items, " "), strings.Join(items, g.pick(",", ", ", " , ", "\t")))
	}
	var nodes, readers []string
	link, prefix := g.pick("", ",fd00::N"), strconv.Itoa(8+g.IntN(20))
	for i := range 3 + g.IntN(3) {
		nodes = append(nodes, strings.ReplaceAll("dbN=192.0.2.N"+link, "N", strconv.Itoa(i+1)))
		readers = append(readers, fmt.Sprint("192.0.2.", 81+i))
	}
	setList("NODES", nodes)
	setList("READERS", readers[:g.IntN(len(readers))])
	set("CLUSTER_NAME", "shop")
	set("ADDRESS", "192.0.2.70", "192.0.2.70/"+prefix)
	set("ADDRESS_PREFIX", prefix, "/"+prefix)
	set("FENCE_AGENT", "fence_ipmilan")
	set("FENCE_OPTIONS", "ip=192.0.2.9 password="+g.secret(`$\#=,`))
	set("FENCE_OPTIONS_db2", "port=2")
	set("BACKUP_STORE", "rest:https://me:"+g.secret(`$\#,`)+"@store/a")
	set("BACKUP_OPTIONS", "KEEP_CHAINS=8 AWS_SECRET_ACCESS_KEY="+g.secret(`$\#=,`))
	set("HACLUSTER_PASSWORD", g.secret(`$\#=,`))
	for _, key := range []string{"EARLY_TAKEOVER", "ENCRYPTION", "ALLOW_NON_INNODB", "ALLOW_NO_FENCING", "FRESH_READS", "RELEASE_SLOW_NODE", "OVERWRITE_INCONSISTENT"} {
		words := [][]string{{"yes", "true", "on"}, {"no", "false", "off"}}[g.IntN(2)]
		set(key, words[0], g.mixCase(g.pick(words...)))
	}
	for _, key := range []string{"STOP_TIMEOUT", "PROMOTE_TIMEOUT", "RESTART_AFTER", "FENCE_MONITOR"} {
		n := 1 + g.IntN(100)
		set(key, fmt.Sprint(60*n), fmt.Sprint(60*n, g.mixCase("s")), fmt.Sprint(n, g.pick("m", "min", " minutes")), fmt.Sprint(60000*n, "ms"))
	}
	for _, key := range []string{"TOKEN", "CONSENSUS", "LINK_TIMEOUT", "SUSPECT_TIMEOUT", "DRAIN_TIMEOUT", "CATCH_UP_TIMEOUT"} {
		n := 3 + g.IntN(90)
		set(key, fmt.Sprint(100*n), fmt.Sprint(100*n, g.pick("ms", " ms")), fmt.Sprintf("%d.%ds", n/10, n%10))
	}
	for _, key := range []string{"MEMORY", "GCACHE_SIZE", "MAX_BACKLOG"} {
		n, unit := 1+g.IntN(2000), g.pick("m", "g")
		set(key, fmt.Sprint(n, strings.ToUpper(unit)), fmt.Sprint(n, g.pick("", " "), g.mixCase(unit+g.pick("", "b", "ib"))))
	}
	return plain, typed
}

// file writes values in a random order and in random forms of a line.
func (g generator) file(values map[string]string) string {
	var lines []string
	for _, key := range slices.Sorted(maps.Keys(values)) {
		quote, equals := g.pick("", `"`, "'"), g.pick("=", " = ", "\t=", "= ")
		if key == "HACLUSTER_PASSWORD" && quote == "" && equals == "= " { // this blank is part of the password
			equals = "="
		}
		lines = append(lines, g.pick("", "  ", "\t")+g.pick("", "export ")+key+equals+quote+values[key]+quote+g.pick("", " ", " # it's \"so\""), g.pick("", " # A=b"))
	}
	g.Shuffle(len(lines), func(i, j int) { lines[i], lines[j] = lines[j], lines[i] })
	return g.pick("", "\ufeff") + strings.Join(lines, g.pick("\n", "\r\n", "\r"))
}

func TestSpellingDoesNotChangeTheSettings(t *testing.T) {
	forSeeds(t, 500, func(t *testing.T, g generator) {
		plain, typed := g.values()
		var reference strings.Builder
		for key, value := range plain {
			fmt.Fprintf(&reference, "%s=\"%s\"\n", key, value)
		}
		text := g.file(typed)
		if diff := diffSettings(mustParse(t, reference.String()), mustParse(t, text)); diff != "" {
			t.Errorf("%q (-want +got):\n%s", text, diff)
		}
	})
}

func TestMessagesHaveNoPartOfASecret(t *testing.T) {
	withMessage := 0
	forSeeds(t, 2000, func(t *testing.T, g generator) {
		_, values := g.values()
		switch secret := g.secret(" \t\n'\"#=,$"); g.IntN(4) {
		case 0:
			values["HACLUSTER_PASSWORD"] = secret
		case 1:
			values[g.pick("HACLUSTER_PASSWORD_FILE", "BACKUP_PASSWORD", "BACKUP_PASSWORD_FILE", "BACKUP_STORE", "BACKUP_OPTIONS")] = secret
		case 2:
			values[g.pick("FENCE_OPTIONS", "FENCE_OPTIONS_db1")] = g.pick("password=", "password='", "password = ", "proxy=http://a:") + secret + g.pick("", "'", "@b c=d")
		default: // a lost line break
			key := g.pick(slices.Sorted(maps.Keys(values))...)
			values[key] += g.pick("", " ", ";") + g.pick("HACLUSTER_PASSWORD=", "FENCE_OPTIONS=password=", "password=") + secret
		}
		text := g.file(values)
		s, err := parse(text)
		if err != nil || s.Warnings != nil {
			withMessage++
		}
		if messages := fmt.Sprint(err, s.Warnings); strings.ContainsAny(messages, secretLetters) {
			t.Errorf("%s\n%q", messages, text)
		}
	})
	if withMessage == 0 {
		t.Error("no file caused a message")
	}
}

func TestComposedValuesAreReadBack(t *testing.T) {
	forSeeds(t, 300, func(t *testing.T, g generator) {
		values, _ := g.values()
		edges := []string{"", " ", "#", "\u00a0", "“", g.pick(`"`, "'")}
		values["HACLUSTER_PASSWORD"] = g.pick(edges...) + g.secret(strings.Join(edges, "")+`$\=`) + g.pick(edges...)
		text, err := config.Compose(values)
		if err != nil {
			t.Fatal(err)
		}
		s := mustParse(t, text)
		checkMessage(t, values["HACLUSTER_PASSWORD"], s.Warnings, "")
		for key, want := range values {
			if got := s.Value(key); got != want {
				t.Errorf("%s: got %q, want %q", key, got, want)
			}
		}
	})
}

// FuzzParse: a file gets one line of error, or its settings are valid again in their plain spelling.
func FuzzParse(f *testing.F) {
	f.Add(packaging.ClusterSettings)
	f.Add("NODES='a=fd00::1, b=fd00::2,c = fd00::3'\nCLUSTER_NAME=x\nexport ADDRESS=::4/64\nFENCE_AGENT=fence_x\nFENCE_OPTIONS_a=\"a='$(b c)'\"\nJOIN=0.1s")
	f.Add("NODES[$(id)]=1\n=\n\"\"=\"\"\"")
	f.Fuzz(func(t *testing.T, text string) {
		s, err := parse(text)
		if err != nil {
			if !config.IsWrongSetting(err) || strings.Contains(err.Error(), "\n") {
				t.Errorf("got the error %q, want one line about a setting", err)
			}
			return
		}
		var plain strings.Builder
		for key, value := range s.Shared() {
			if !strings.HasPrefix(key, "FENCE_OPTIONS") {
				fmt.Fprintf(&plain, "%s=%s\n", key, value)
			}
		}
		again := mustParse(t, plain.String())
		for key, value := range again.Shared() {
			if !strings.HasPrefix(key, "FENCE_OPTIONS") && value != s.Value(key) {
				t.Errorf("%s=%s became %s", key, s.Value(key), value)
			}
		}
	})
}
