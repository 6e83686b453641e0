package servicelog

import (
	"fmt"
	"log"
)

// LastMessage logs the problems of something that is tried again and again. It has the last message, which it does not repeat.
type LastMessage string

// Printf logs a message unless it is the last one.
func (last *LastMessage) Printf(format string, args ...any) {
	if message := LastMessage(fmt.Sprintf(format, args...)); message != *last {
		*last = message
		log.Print(message)
	}
}
