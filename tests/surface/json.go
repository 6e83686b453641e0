package surface

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"
)

// JSON returns the path and the type of each field in the JSON of a T. It encodes a real value, so the
// result includes the fields that a method MarshalJSON adds.
func JSON[T any](t *testing.T, name string) []string {
	t.Helper()
	text, err := json.Marshal(Filled[T]())
	var decoded any
	if err == nil {
		err = json.Unmarshal(text, &decoded)
	}
	if err != nil {
		t.Fatalf("list the JSON fields of %s: %v", name, err)
	}
	return listFields("json "+name+": ", decoded)
}

// listFields returns an item for each number, string and boolean in a decoded value.
func listFields(path string, value any) []string {
	var items []string
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			items = append(items, listFields(path+"."+name, field)...)
		}
	case []any:
		for _, element := range value {
			items = append(items, listFields(path+"[]", element)...)
		}
	case float64:
		items = append(items, path+" number")
	case string:
		items = append(items, path+" string")
	case bool:
		items = append(items, path+" boolean")
	default:
		items = append(items, path+" null")
	}
	return items
}

// Filled returns a T in which no exported field is empty, so that omitempty omits nothing.
func Filled[T any]() T {
	var value T
	now := time.Unix(0, 0)
	fill(reflect.ValueOf(&value).Elem(), &now)
	return value
}

// fill sets v and all its parts. Each time is later than the one before, so that computed
// durations are not zero.
func fill(v reflect.Value, now *time.Time) {
	switch kind := v.Kind(); {
	case v.CanSet() && v.Type() == reflect.TypeFor[time.Time]():
		*now = now.Add(time.Second)
		v.Set(reflect.ValueOf(*now))
	case kind == reflect.Struct: // an unexported embedded struct can have exported fields
		for _, field := range v.Fields() {
			fill(field, now)
		}
	case !v.CanSet():
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), now)
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), now)
	case kind == reflect.Map:
		key, element := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key, now)
		fill(element, now)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, element)
	case kind == reflect.String:
		v.SetString("*")
	case kind == reflect.Bool:
		v.SetBool(true)
	case v.CanInt() || v.CanUint() || v.CanFloat():
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	}
}
