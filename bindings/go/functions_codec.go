//go:build cgo && !cluster_pure

package cluster

import (
	"bytes"
	"encoding"
	"encoding/binary"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// With these options equal values have equal bytes in every process, which keyed calls need and
// encoding/gob does not give.
var valueOptions = json.JoinOptions(json.Deterministic(true), json.RejectUnknownMembers(true),
	json.FormatNilSliceAsNull(true), json.FormatNilMapAsNull(true),
	jsonv1.FormatDurationAsNano(true), jsonv1.OmitEmptyWithLegacySemantics(true),
	json.WithMarshalers(json.JoinMarshalers(json.MarshalToFunc(encodeFloat[float64]), json.MarshalToFunc(encodeFloat[float32]))),
	json.WithUnmarshalers(json.JoinUnmarshalers(json.UnmarshalFromFunc(decodeFloat[float64]), json.UnmarshalFromFunc(decodeFloat[float32]))))

// encodeFloat writes NaN and the infinities, for which JSON has no numbers, as strings.
func encodeFloat[T float32 | float64](to *jsontext.Encoder, number T) error {
	if wide := float64(number); math.IsNaN(wide) || math.IsInf(wide, 0) {
		return to.WriteToken(jsontext.String(fmt.Sprint(wide)))
	}
	return errors.ErrUnsupported // This selects the default.
}

func decodeFloat[T float32 | float64](from *jsontext.Decoder, number *T) error {
	if from.PeekKind() != '"' {
		return errors.ErrUnsupported
	}
	token, err := from.ReadToken()
	if err != nil {
		return err
	}
	wide, err := strconv.ParseFloat(token.String(), reflect.TypeFor[T]().Bits())
	*number = T(wide)
	return err
}

// isBinary reports whether values bypass JSON: strings, and slices of bytes or of numbers with a
// fixed size. It must depend only on what describeTypes says about the type.
func isBinary(t reflect.Type) bool {
	inner := t
	if t.Kind() == reflect.Slice {
		inner = t.Elem()
	}
	switch inner.Kind() {
	case reflect.Uint8, reflect.Int32, reflect.Int64, reflect.Uint32, reflect.Uint64, reflect.Float32, reflect.Float64:
		return inner != t && !hasOwnEncoding(t) && !hasOwnEncoding(inner)
	}
	return t.Kind() == reflect.String && !hasOwnEncoding(t)
}

func encodeValue(pointer any) ([]byte, error) {
	switch value := reflect.ValueOf(pointer).Elem(); {
	case !isBinary(value.Type()):
	case value.Kind() == reflect.String:
		return []byte(value.String()), nil
	case value.Type().Elem().Size() == 1:
		return value.Bytes(), nil
	default:
		return binary.Append(nil, binary.LittleEndian, value.Interface())
	}
	data, err := json.Marshal(pointer, valueOptions)
	if err != nil {
		return nil, invalidArgument("cannot encode a value: %v", err)
	}
	return data, nil
}

func encodeResult[R any](result R, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	return encodeValue(&result)
}

// decodeValue keeps no reference to `data`.
func decodeValue(data []byte, pointer any) (err error) {
	switch value := reflect.ValueOf(pointer).Elem(); {
	case !isBinary(value.Type()):
		err = json.Unmarshal(data, pointer, valueOptions)
	case value.Kind() == reflect.String:
		value.SetString(string(data))
	case len(data) == 0:
	case value.Type().Elem().Size() == 1:
		value.SetBytes(bytes.Clone(data))
	default:
		length := len(data) / int(value.Type().Elem().Size())
		value.Set(reflect.MakeSlice(value.Type(), length, length))
		_, err = binary.Decode(data, binary.LittleEndian, value.Interface())
	}
	if err != nil {
		return &Error{Code: ErrCorrupt, Message: "cannot decode a value: " + err.Error()}
	}
	return nil
}

func invalidArgument(format string, values ...any) error {
	return &Error{Code: ErrInvalidArgument, Message: fmt.Sprintf(format, values...)}
}

// describeTypes returns the structure of the types, or an error if the encoding would lose data.
func describeTypes(types ...reflect.Type) (string, error) {
	var all typeDescriber
	texts := make([]string, len(types))
	for i, one := range types {
		texts[i] = all.describe(one)
	}
	return "go(" + strings.Join(texts, ", ") + ")", all.err
}

type typeDescriber struct {
	outer []reflect.Type // The types that contain the present one.
	err   error
}

func (d *typeDescriber) refuse(t reflect.Type, why string) {
	if d.err == nil {
		d.err = invalidArgument("the type %v cannot be sent: %s", t, why)
	}
}

func (d *typeDescriber) describe(t reflect.Type) string {
	if depth := slices.Index(d.outer, t); depth >= 0 {
		return "^" + strconv.Itoa(depth)
	}
	d.outer = append(d.outer, t)
	defer func() { d.outer = d.outer[:len(d.outer)-1] }()
	if encodes, decodes := ownEncoding(t); (encodes || decodes) && t.Kind() != reflect.Pointer {
		if encodes != decodes {
			d.refuse(t, "it needs both a Marshal and an Unmarshal method")
		}
		for i := 0; t.Kind() == reflect.Struct && t.NumField() > 1 && i < t.NumField(); i++ {
			if t.Field(i).Anonymous && hasOwnEncoding(t.Field(i).Type) {
				d.refuse(t, "its embedded "+t.Field(i).Name+" would encode all of it; give that field a name")
			}
		}
		return t.String()
	}
	switch t.Kind() {
	case reflect.Pointer:
		if kind := t.Elem().Kind(); kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Map {
			d.refuse(t, "a pointer to nil would become nil")
		}
		return "*" + d.describe(t.Elem())
	case reflect.Slice:
		return "[]" + d.describe(t.Elem())
	case reflect.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), d.describe(t.Elem()))
	case reflect.Map:
		key := reflect.Zero(t.Key())
		_, isText := key.Interface().(encoding.TextMarshaler)
		if !isText && !key.CanInt() && !key.CanUint() && !key.CanFloat() && key.Kind() != reflect.String {
			d.refuse(t, "keys must be strings or numbers, or have a MarshalText method")
		}
		return "map[" + d.describe(t.Key()) + "]" + d.describe(t.Elem())
	case reflect.Struct:
		return "{" + d.describeFields(t, map[string]bool{}) + "}"
	case reflect.Interface, reflect.Chan, reflect.Func, reflect.UnsafePointer, reflect.Complex64, reflect.Complex128:
		d.refuse(t, "JSON cannot restore it")
	}
	return t.Kind().String()
}

// describeFields includes the fields of embedded structs, as JSON does.
func (d *typeDescriber) describeFields(t reflect.Type, names map[string]bool) (text string) {
	for field := range t.Fields() {
		tag := field.Tag.Get("json")
		name, _, _ := strings.Cut(tag, ",")
		if field.Anonymous && name == "" {
			if field.Type.Kind() == reflect.Struct && !hasOwnEncoding(field.Type) {
				text += d.describeFields(field.Type, names)
				continue
			}
			d.refuse(t, "its embedded "+field.Name+" is no plain struct; give that field a name")
		}
		if name == "" {
			name = field.Name
		}
		if !field.IsExported() || tag == "-" || names[name] {
			d.refuse(t, "its field "+field.Name+" is unexported, excluded or hidden by another, and would be lost")
		}
		names[name] = true
		text += fmt.Sprintf("%s %s %q;", name, d.describe(field.Type), tag)
	}
	return text
}

// ownEncoding reports which of its own methods JSON uses for a type.
func ownEncoding(t reflect.Type) (encodes, decodes bool) {
	if t.Kind() != reflect.Pointer {
		t = reflect.PointerTo(t)
	}
	pointer := reflect.Zero(t).Interface()
	switch pointer.(type) {
	case json.Marshaler, json.MarshalerTo, encoding.TextMarshaler, encoding.TextAppender:
		encodes = true
	}
	switch pointer.(type) {
	case json.Unmarshaler, json.UnmarshalerFrom, encoding.TextUnmarshaler:
		decodes = true
	}
	return encodes, decodes
}

func hasOwnEncoding(t reflect.Type) bool {
	encodes, decodes := ownEncoding(t)
	return encodes || decodes
}
