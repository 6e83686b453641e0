package statement

import (
	"slices"
	"strconv"
	"strings"
)

func (p *parser) parseStatement() Kind {
	switch {
	case p.isSymbol('(') || p.accept("SELECT", "WITH", "VALUES"):
		p.Traits |= Selects
		return p.parseRead()
	case p.accept("DO", "DESCRIBE", "DESC", "EXPLAIN", "HELP"):
		return p.parseRead()
	case p.accept("SHOW"):
		if p.isAny("WARNINGS", "ERRORS", "COUNT") {
			p.Traits |= ReadsWarnings
		}
		return Read
	case p.isAny("INSERT", "REPLACE"):
		return p.parseInsert()
	case p.accept("UPDATE", "DELETE"):
		p.parseTargets()
		return p.parseWrite()
	case p.accept("SET"):
		return p.parseSet()
	case p.accept("USE"):
		p.Traits |= SetsVariables
		return Setting
	case p.isAny("BEGIN", "START", "SAVEPOINT", "RELEASE", "COMMIT", "ROLLBACK"):
		return p.parseTransactionControl()
	case p.accept("KILL"):
		return p.parseKill()
	}
	return p.parseOnce()
}

func (p *parser) parseRead() Kind {
	if l := p.lexer; p.is("RELEASE_ALL_LOCKS") && p.source(l.next()) == "(" && p.source(l.next()) == ")" && l.next().typ == end {
		p.release(NamedLock, "")
	}
	kind, calls := Read, p.callCount
	for p.token.typ != end {
		switch {
		case p.accept("INTO"): // a file, or variables
			for kind = Once; p.token.typ == userVariable || p.isSymbol(','); p.advance() {
				if p.token.typ == userVariable {
					p.acquireVariable(p.token)
				}
			}
		case p.accept("FOR"):
			if p.accept("UPDATE") {
				p.Traits |= LocksRows
			}
		case p.isAny("UPDATE", "DELETE") || p.takesNextValue():
			if p.advance(); kind == Read {
				kind = Write
			}
		default:
			p.noteSequence()
			p.advance()
		}
	}
	if kind == Read && p.Has(LocksRows) && p.callCount > calls { // the server would report the locks and a hidden write alike
		return Write
	}
	return kind
}

// isBefore reports whether the token after the present one is this keyword or symbol.
func (p *parser) isBefore(next string) bool {
	l := p.lexer
	return strings.EqualFold(p.source(l.next()), next)
}

// isOracleField reports whether the token is the second half of sequence.NAME.
func (p *parser) isOracleField(name string) bool {
	return p.mode.Oracle && p.isField && p.isName() && string(p.buffer[:p.stored]) == name
}

func (p *parser) takesNextValue() bool {
	return p.isAny("NEXTVAL", "SETVAL") && p.isBefore("(") || p.is("NEXT") && p.isBefore("VALUE") || p.isOracleField("NEXTVAL")
}

func (p *parser) noteSequence() {
	if p.is("PREVIOUS") && p.isBefore("VALUE") || p.isOracleField("CURRVAL") {
		p.Traits |= ReadsSequence
	}
}

// parseTargets notes each name that can be a changed table.
func (p *parser) parseTargets() {
	for ; p.token.typ != end && !p.isAny("SET", "WHERE", "FIELDS", "COLUMNS", "LINES"); p.advance() {
		if p.isName() && !p.is("FROM") {
			p.addCall()
		}
	}
}

func (p *parser) parseInsert() Kind {
	if p.Traits |= Inserts; p.is("REPLACE") {
		p.Traits |= Replaces
	}
	p.advance()
	p.skipAll("LOW_PRIORITY", "HIGH_PRIORITY", "DELAYED")
	if p.accept("IGNORE") {
		p.Traits |= Ignores
	}
	p.accept("INTO")
	p.Target, _ = p.parseTable()
	return p.parseWrite()
}

func (p *parser) parseWrite() Kind {
	for ; p.token.typ != end; p.advance() {
		if p.noteSequence(); p.is("DUPLICATE") && p.isBefore("KEY") {
			p.Traits |= Updates
		}
	}
	return Write
}

// parseOnce reads a statement that never runs again.
func (p *parser) parseOnce() Kind {
	switch {
	case p.accept("GET"):
		p.Traits |= ReadsWarnings
		p.parseOutputs()
	case p.accept("CALL"):
		p.Traits |= Nests
		p.parseTable()
		p.parseOutputs()
	case p.accept("LOAD"):
		for p.token.typ != end && !p.accept("TABLE") {
			p.advance()
		}
		p.parseTable()
		p.parseOutputs()
	case p.accept("CREATE"):
		p.parseCreate()
	case p.accept("DROP"):
		p.parseDrop()
	case p.isAny("ALTER", "RENAME"):
		for p.isQuiet = true; p.token.typ != end; p.advance() {
			if p.is("RENAME") {
				p.Traits |= Renames
			}
		}
	case p.accept("PREPARE"):
		return p.parsePrepare()
	case p.accept("EXECUTE"):
		if p.Traits |= Nests; p.accept("IMMEDIATE") {
			return p.parseSource()
		}
	case p.accept("DEALLOCATE"):
		p.parseDrop()
	case p.accept("FLUSH"):
		for ; p.token.typ != end; p.advance() {
			if p.isAny("LOCK", "EXPORT") {
				p.acquire(ReadLock, "")
			}
		}
	case p.accept("UNLOCK"):
		p.release(ReadLock, "")
	case p.accept("LOCK"): // the server reports the locks
	case p.accept("TRUNCATE", "GRANT", "REVOKE", "OPTIMIZE", "CHECK", "CHECKSUM", "REPAIR", "PURGE", "INSTALL", "UNINSTALL", "SHUTDOWN"):
		p.isQuiet = true
	case p.accept("ANALYZE"):
		p.parseTargets()
	case p.accept("SIGNAL"):
	default:
		if p.isAny("IF", "CASE", "LOOP", "WHILE", "REPEAT", "FOR", "DECLARE") {
			p.Traits |= Nests
		}
		return p.unknown()
	}
	return Once
}

// parseOutputs reads a statement that can assign to each user variable that it names.
func (p *parser) parseOutputs() {
	for ; p.token.typ != end; p.advance() {
		if p.token.typ == userVariable {
			p.acquireVariable(p.token)
		}
	}
}

// parseCreate executes only the query of a table. The body of a routine, a trigger or a view runs later.
func (p *parser) parseCreate() {
	p.isQuiet = true
	p.skipAll("OR", "REPLACE")
	isTemporary := p.accept("TEMPORARY")
	if !p.accept("TABLE", "SEQUENCE") {
		return
	}
	p.skipAll("IF", "NOT", "EXISTS")
	if table, _ := p.parseTable(); isTemporary {
		p.Traits |= SetsVariables
		p.addEffect(Effect{Class: TemporaryTable, Database: table.Database, Name: table.Name})
	}
	for p.token.typ != end && !p.isAny("SELECT", "WITH", "VALUES") {
		p.advance()
	}
	p.isQuiet = false
}

func (p *parser) parseDrop() {
	p.isQuiet = true
	if p.accept("PREPARE") {
		p.Traits |= SetsVariables
		p.release(Prepared, strings.ToLower(unquote(p.source(p.token))))
		return
	}
	if p.accept("TEMPORARY"); !p.accept("TABLE", "TABLES") {
		return
	}
	p.Traits |= SetsVariables
	p.skipAll("IF", "EXISTS")
	for hasMore := true; hasMore && len(p.Effects) < maxItems; hasMore = p.acceptSymbol(',') {
		if table, ok := p.parseTable(); ok {
			p.addEffect(Effect{Class: TemporaryTable, Database: table.Database, Name: table.Name, Releases: true})
		}
	}
}

func (p *parser) parsePrepare() Kind {
	p.Traits |= SetsVariables
	p.acquire(Prepared, strings.ToLower(unquote(p.source(p.token))))
	if p.advance(); !p.accept("FROM") {
		return p.unknown()
	}
	return p.parseSource()
}

// parseSource reads the text that EXECUTE will run. It must be known, and must leave nothing in the session.
func (p *parser) parseSource() Kind {
	source := p.source(p.token)
	if p.token.typ == userVariable {
		source = p.mode.Constants[p.variableName(p.token)]
	}
	l := newLexer([]byte(source), p.mode)
	isOneString := l.next().typ == text && l.isDone() && !strings.Contains(source, `\`)
	if p.advance(); !isOneString || p.token.typ != end && !p.is("USING") || p.mode.isInSource {
		return p.unknown()
	}
	mode := p.mode
	mode.isInSource = true
	inner := Classify([]byte(unquote(source)), mode)
	p.Calls = append(p.Calls, inner.Calls...)
	const usesSession = ReadsRowCount | ReadsFoundRows | ReadsWarnings | ReadsSequence | ReadsConnectionID | Renames | Kills
	acquires := slices.ContainsFunc(inner.Effects, func(e Effect) bool { return !e.Releases })
	if inner.Has(Unknown|Nests|usesSession) || inner.Kind == Setting || len(inner.Variables) > 0 || acquires {
		return p.unknown()
	}
	return Once
}

func (p *parser) parseTransactionControl() Kind {
	switch {
	case p.accept("BEGIN"):
		if p.accept("WORK"); p.token.typ != end {
			p.Traits |= Nests
		}
		return p.complete(Begin)
	case p.accept("START"):
		if !p.accept("TRANSACTION") {
			return p.unknown()
		}
		for ; p.token.typ != end; p.advance() {
			if p.is("SNAPSHOT") {
				p.acquire(Snapshot, "")
			}
		}
		return Begin
	case p.accept("COMMIT"):
		return p.parseCompletion(Commit)
	case p.accept("ROLLBACK"):
		return p.parseCompletion(Rollback)
	}
	return Savepoint
}

func (p *parser) parseCompletion(kind Kind) Kind {
	p.accept("WORK")
	if kind == Rollback && p.accept("TO") {
		return RollbackTo
	}
	if p.accept("AND") {
		if !p.accept("NO") {
			kind = Once
		}
		p.accept("CHAIN")
	}
	if p.accept("NO") {
		p.accept("RELEASE")
	}
	return p.complete(kind)
}

func (p *parser) parseKill() Kind {
	p.Traits |= Kills
	k := Kill{Verb: "KILL "}
	for p.isAny("HARD", "SOFT", "CONNECTION", "QUERY") {
		k.Verb += p.source(p.token) + " "
		k.IsQuery = k.IsQuery || p.is("QUERY")
		p.advance()
	}
	var err error
	if k.ID, err = strconv.ParseUint(strings.Trim(p.source(p.token), "'"), 10, 64); err == nil {
		if p.advance(); p.token.typ == end {
			p.Kill = &k
		}
	}
	return Once
}
