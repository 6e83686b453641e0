package config

import "strings"

const alertCommand = "ALERT_COMMAND"

func isProgram(value string) bool {
	return strings.HasPrefix(value, "/") && !strings.ContainsAny(value, " \t")
}

// parseAlertCommand does not repeat a wrong value, whose arguments can have a token.
func (p *parser) parseAlertCommand() {
	if value := p.values[alertCommand]; value != "" && !isProgram(value) {
		p.failf("%s is not the absolute path of a program; to use arguments, write a script, and set its path", alertCommand)
	}
}

// AlertCommand returns the program in the text of a settings file, or "". It reads only that line, because a mistake in
// another one must not keep an alert back.
func AlertCommand(text string) (command string) {
	for line := range strings.Lines(text) {
		file, _ := Dialect().Parse(line) // then it has no assignment
		for _, a := range file.Assignments {
			if a.Key == alertCommand {
				command = a.Value
			}
		}
	}
	if !isProgram(command) {
		return ""
	}
	return command
}
