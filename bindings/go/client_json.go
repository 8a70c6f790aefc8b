package cluster

// This file converts the records of Client to and from the JSON of cluster/client/json.hpp,
// which writes times in another way than encoding/json does.

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"time"
)

// arguments are those of one call, by name.
type arguments map[string]any

// numberedEnum is an enum that is a number in Go, and a word in JSON.
type numberedEnum interface{ words() []string }

// withOptions adds the fields of the structs that are not zero. Later ones take precedence.
func withOptions[T any](given arguments, options []T) arguments {
	for _, one := range options {
		if record := reflect.Indirect(reflect.ValueOf(one)); record.IsValid() {
			given.addFields(record)
		}
	}
	return given
}

func (a arguments) addFields(record reflect.Value) {
	for i := 0; i < record.NumField(); i++ {
		if field := record.Field(i); field.CanInterface() && !field.IsZero() {
			a[record.Type().Field(i).Tag.Get("json")] = field.Interface()
		}
	}
}

func encodeJSON(value any) (string, error) {
	text, err := json.Marshal(jsonOf(value))
	if err != nil {
		return "", &Error{Code: ErrInvalidArgument, Message: err.Error()}
	}
	return string(text), nil
}

func jsonOf(given any) any {
	switch given := given.(type) {
	case time.Duration:
		return given.Seconds()
	case time.Time:
		if given.IsZero() {
			return 0
		}
		return given.UnixMilli()
	case json.RawMessage:
		return given
	case []byte:
		return base64.StdEncoding.EncodeToString(given)
	}
	switch value := reflect.ValueOf(given); value.Kind() {
	case reflect.Pointer:
		if !value.IsNil() {
			return jsonOf(value.Elem().Interface())
		}
	case reflect.Int32:
		if enum, is := given.(numberedEnum); is && uint64(value.Int()) < uint64(len(enum.words())) {
			return enum.words()[value.Int()]
		}
	case reflect.Struct:
		fields := arguments{}
		fields.addFields(value)
		return jsonOf(fields)
	case reflect.Slice:
		items := make([]any, value.Len())
		for i := range items {
			items[i] = jsonOf(value.Index(i).Interface())
		}
		return items
	case reflect.Map:
		entries := map[string]any{}
		for entry := value.MapRange(); entry.Next(); {
			entries[entry.Key().String()] = jsonOf(entry.Value().Interface())
		}
		return entries
	}
	return given
}

// decodeJSON ignores the keys that a newer library has added.
func decodeJSON[T any](text []byte) (T, error) {
	var result T
	var tree any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber() // Ids need all 64 bits.
	err := decoder.Decode(&tree)
	if err == nil {
		err = fillValue(reflect.ValueOf(&result).Elem(), tree)
	}
	if err != nil {
		return result, &Error{Code: ErrProtocol, MayHaveBeenApplied: true,
			Message: "cannot read the result: " + err.Error()}
	}
	return result, nil
}

func fillValue(to reflect.Value, from any) (err error) {
	if from == nil {
		return nil
	}
	if to.Kind() == reflect.Pointer {
		to.Set(reflect.New(to.Type().Elem()))
		to = to.Elem()
	}
	switch from := from.(type) {
	case json.Number:
		return fillNumber(to.Addr().Interface(), from)
	case map[string]any:
		if to.Kind() != reflect.Map && to.Kind() != reflect.Struct {
			break
		}
		err = fillObject(to, from)
		if use, is := to.Addr().Interface().(*SecretUse); is && use.Containers != nil && len(*use.Containers) == 0 {
			use.Containers = nil // Equal records stay equal under ==.
		}
		return err
	case []any:
		if to.Kind() != reflect.Slice {
			break
		}
		if len(from) > 0 {
			to.Set(reflect.MakeSlice(to.Type(), len(from), len(from)))
		}
		for i := 0; i < len(from) && err == nil; i++ {
			err = fillValue(to.Index(i), from[i])
		}
		return err
	case string:
		if enum, is := to.Addr().Interface().(numberedEnum); is {
			to.SetInt(numberOfWord(enum, from))
			return nil
		}
		if data, isBytes := to.Addr().Interface().(*[]byte); isBytes {
			*data, err = base64.StdEncoding.DecodeString(from)
			return err
		}
	}
	if !reflect.ValueOf(from).CanConvert(to.Type()) {
		return fmt.Errorf("a %T is no %s", from, to.Type())
	}
	to.Set(reflect.ValueOf(from).Convert(to.Type()))
	return nil
}

// numberOfWord returns -1 for a value that a newer library has added.
func numberOfWord(enum numberedEnum, word string) int64 {
	for number, known := range enum.words() {
		if known == word {
			return int64(number)
		}
	}
	return -1
}

func fillObject(to reflect.Value, from map[string]any) (err error) {
	if to.Kind() == reflect.Struct {
		for i := 0; i < to.NumField() && err == nil; i++ {
			if field := to.Field(i); field.CanSet() {
				err = fillValue(field, from[to.Type().Field(i).Tag.Get("json")])
			}
		}
		return err
	}
	to.Set(reflect.MakeMap(to.Type())) // Never nil, so that programs can add entries.
	for key, content := range from {
		item := reflect.New(to.Type().Elem()).Elem()
		if err := fillValue(item, content); err != nil {
			return err
		}
		to.SetMapIndex(reflect.ValueOf(key), item)
	}
	return nil
}

func fillNumber(to any, from json.Number) error {
	number, err := from.Float64()
	switch to := to.(type) {
	case *any:
		*to = number
	case *float64:
		*to = number
	case *int:
		*to = int(number)
	case *int64:
		*to, err = from.Int64()
	case *uint64:
		*to, err = strconv.ParseUint(from.String(), 10, 64)
	case *time.Duration:
		const secondsMax = math.MaxInt64 / 1_000_000_000
		*to = time.Duration(math.Round(math.Min(number, secondsMax)*1e6)) * time.Microsecond
	case *time.Time:
		var milliseconds int64
		if milliseconds, err = from.Int64(); milliseconds != 0 {
			*to = time.UnixMilli(milliseconds)
		}
	default:
		return fmt.Errorf("%s is no %T", from, to)
	}
	return err
}
