package main

import (
	"fmt"
	"log"
)

// lastMessage logs the problems of something that is tried again and again. It has the last message, which it does not repeat.
type lastMessage string

func (last *lastMessage) printf(format string, args ...any) {
	if message := lastMessage(fmt.Sprintf(format, args...)); message != *last {
		*last = message
		log.Print(message)
	}
}
