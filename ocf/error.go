package ocf

import (
	"context"
	"errors"
	"fmt"
)

// Error is an error with an exit status. Its text is the exit reason, one sentence for the
// operator: the cause first, then a semicolon and the remedy. Pacemaker keeps only 128 characters;
// a longer reason loses the end of the cause.
type Error struct {
	Code   Code
	Reason string
	Err    error // the cause, or nil
}

// Errorf creates an [Error]. The format is that of [fmt.Errorf], but with at most one %w.
func Errorf(code Code, format string, args ...any) *Error {
	err := fmt.Errorf(format, args...)
	return &Error{Code: code, Reason: err.Error(), Err: errors.Unwrap(err)}
}

func (e *Error) Error() string { return e.Reason }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// CodeOf returns the exit status for an error: that of the outermost [Error] in the chain, or
// [ErrGeneric] without one. For nil it returns [Success].
func CodeOf(err error) Code {
	var e *Error
	switch {
	case err == nil:
		return Success
	case errors.As(err, &e):
		return e.Code
	default:
		return ErrGeneric
	}
}

// exitReason returns the text of err for the operator. If err is a timeout, but not an [Error],
// the text begins with the name of the action.
func exitReason(action string, err error) string {
	if _, ok := errors.AsType[*Error](err); ok {
		return err.Error()
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Sprintf("%s timed out: %v", action, err)
	}
	return err.Error()
}
