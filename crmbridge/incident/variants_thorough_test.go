//go:build thorough

package incident

// variants is larger than without the tag.
const variants = 6
