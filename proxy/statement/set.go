package statement

import (
	"slices"
	"strings"
)

// MaxConstants limits the bytes of the user variables that a session can restore.
const MaxConstants = 64 << 10

// parseSet reads what follows the word SET. The server reports the values, so any expression can be restored.
func (p *parser) parseSet() Kind {
	p.Traits |= SetsVariables
	if p.isAny("PASSWORD", "DEFAULT") {
		p.isQuiet = true
		return Once
	}
	kind, variables, scope := Setting, len(p.Variables), ""
	isForStatement := p.accept("STATEMENT")
	for hasMore := true; hasMore; hasMore = p.acceptSymbol(',') {
		p.isInSet = true
		if p.isAny("GLOBAL", "SESSION", "LOCAL") { // it also counts for the next assignments
			scope = strings.ToUpper(p.source(p.token))
			p.advance()
		}
		if p.parseAssignment(scope) == Once {
			kind = Once
		}
	}
	if !isForStatement {
		return p.complete(kind)
	}
	overrides := slices.Clone(p.Variables[variables:])
	if !p.accept("FOR") || p.is("SET") {
		return p.unknown()
	}
	p.Variables, p.Defaults = p.Variables[:variables], nil
	p.Overrides = append(p.Overrides, overrides...)
	switch inner := p.parseStatement(); {
	case inner != Read && inner != Write && inner != Once:
		return p.unknown()
	case kind == Once:
		return Once
	default:
		return inner
	}
}

// parseAssignment returns Once for an assignment with an effect beyond the session.
func (p *parser) parseAssignment(scope string) Kind {
	isGlobal := scope == "GLOBAL"
	switch {
	case p.token.typ == userVariable:
		return p.parseUserVariable()
	case p.is("TRANSACTION"):
		return p.parseCharacteristics(scope)
	case p.accept("NAMES", "CHARSET", "CHARACTER", "CHAR"):
		p.Variables = append(p.Variables, "character_set_client", "character_set_results", "collation_connection")
		return p.parseValue()
	case p.token.typ == systemVariable:
		p.advance()
		if isGlobal = p.is("GLOBAL"); p.accept("GLOBAL", "SESSION", "LOCAL") {
			p.acceptSymbol('.')
		}
	}
	if !p.isName() {
		return p.unknown()
	}
	name := strings.ToLower(unquote(p.source(p.token)))
	if p.advance(); !p.acceptEquals() {
		return p.unknown()
	}
	if isGlobal {
		p.parseValue()
		return Once
	}
	if name == "autocommit" {
		p.Traits |= SetsAutocommit
	}
	if p.Variables = append(p.Variables, name); p.is("DEFAULT") {
		p.Defaults = append(p.Defaults, name)
	}
	return p.parseValue()
}

// parseCharacteristics reads SET TRANSACTION. Without a scope, the server reports it as a characteristic of the next transaction.
func (p *parser) parseCharacteristics(scope string) Kind {
	if scope == "GLOBAL" {
		p.skipRest()
		return Once
	}
	for ; p.token.typ != end; p.advance() {
		if scope != "" && p.is("ISOLATION") {
			p.Variables = append(p.Variables, "tx_isolation")
		} else if scope != "" && p.isAny("ONLY", "WRITE") {
			p.Variables = append(p.Variables, "tx_read_only")
		}
	}
	return Setting
}

func (p *parser) acceptEquals() bool {
	if !p.isSymbol('=') && p.token.typ != assign {
		return false
	}
	p.isInSet = false
	p.advance()
	return true
}

func (p *parser) isAfterValue() bool { return p.token.typ == end || p.isSymbol(',') || p.is("FOR") }

// parseValue reads an expression. It returns Once if that could use a table or call a stored function.
func (p *parser) parseValue() Kind {
	p.isInSet = false
	kind, calls := Setting, p.callCount
	for depth := 0; p.token.typ != end && (depth > 0 || !p.isAfterValue()); p.advance() {
		switch {
		case p.isSymbol('('):
			depth++
		case p.isSymbol(')'):
			depth--
		case p.is("VALUE") && p.isBefore("FOR"):
			kind = Once
			p.advance()
		case p.is("FROM") && !p.isBefore("@@") || p.is("FOR") || p.takesNextValue():
			kind = Once
		}
		p.noteSequence()
	}
	if p.callCount > calls {
		return Once
	}
	return kind
}

func (p *parser) parseUserVariable() Kind {
	name := p.variableName(p.token)
	if p.advance(); name == "" || !p.acceptEquals() {
		return p.unknown()
	}
	value := parser{lexer: p.lexer, token: p.token, buffer: p.buffer, length: p.length, isQuiet: true}
	start, stop, isConstant := p.token.start, p.token.start, !p.InComment
	for ; isConstant && !value.isAfterValue(); value.advance() {
		isNumber := value.token.typ == word && !value.isName() || value.isSymbol('-') || value.isSymbol('.')
		isConstant, stop = isNumber || value.token.typ == text || value.isAny("NULL", "TRUE", "FALSE"), value.token.end
	}
	kind := p.parseValue()
	if !isConstant || p.InComment || stop-start > MaxConstants {
		delete(p.Constants, name)
		p.acquire(UserVariable, name)
		return kind
	}
	if p.Constants == nil {
		p.Constants = map[string]string{}
	}
	p.Constants[name] = string(p.sql[start:stop])
	p.release(UserVariable, name)
	return kind
}
