package sla

import (
	"fmt"
	"time"
)

// monthLayout is the format of the name of a month.
const monthLayout = "2006-01"

// ParseMonth returns a calendar month in the time zone of now: 2027-01, this or last.
func ParseMonth(text string, now time.Time) (Span, error) {
	year, month, _ := now.Date()
	switch t, err := time.Parse(monthLayout, text); {
	case text == "this":
	case text == "last":
		month--
	case err != nil:
		return Span{}, fmt.Errorf("month %q is not a month: give one like %s, or this, or last", text, now.Format(monthLayout))
	default:
		year, month, _ = t.Date()
	}
	s := Span{firstMoment(year, month, now.Location()), firstMoment(year, month+1, now.Location())}
	if s.From.After(now) {
		return Span{}, fmt.Errorf("month %s has not begun: give %s or an earlier one", text, now.Format(monthLayout))
	}
	return s, nil
}

// firstMoment returns when a month begins. Where summer time skips midnight, time.Date can return the evening before.
func firstMoment(year int, month time.Month, zone *time.Location) time.Time {
	t := time.Date(year, month, 1, 0, 0, 0, 0, zone)
	if t.Day() != 1 {
		_, t = t.ZoneBounds()
	}
	return t
}
