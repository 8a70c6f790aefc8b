package cluster

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"
)

// echoTransport fails each call with an error that describes it.
type echoTransport struct{ transport }

func (echoTransport) invoke(ctx context.Context, caller *Client, method string, given arguments) ([]byte, error) {
	text, err := encodeJSON(given)
	return nil, fmt.Errorf("%s %s %v %p %p", method, text, err, caller, ctx)
}

func (e echoTransport) openStream(ctx context.Context, caller *Client, method string, given arguments) (valueSource, error) {
	_, err := e.invoke(ctx, caller, method, given)
	return nil, err
}

// markValue fills a value so that it differs from those with other numbers.
func markValue(value reflect.Value, number int) {
	switch {
	case !value.CanSet():
	case value.Kind() == reflect.String:
		value.SetString(fmt.Sprint(number))
	case value.Kind() == reflect.Bool:
		value.SetBool(true)
	case value.CanInt():
		value.SetInt(int64(number))
	case value.CanUint():
		value.SetUint(uint64(number))
	case value.Kind() == reflect.Interface:
		value.Set(reflect.ValueOf(ChangeOptions{Force: true}))
	case value.Kind() == reflect.Slice:
		value.Set(reflect.MakeSlice(value.Type(), 1, 1))
		markValue(value.Index(0), number)
	case value.Kind() == reflect.Struct:
		for i := 0; i < value.NumField(); i++ {
			markValue(value.Field(i), number)
		}
	}
}

func echoOf(ctx context.Context, method reflect.Value) string {
	given := []reflect.Value{reflect.ValueOf(ctx)}
	for i := 1; i < method.Type().NumIn(); i++ {
		given = append(given, reflect.New(method.Type().In(i)).Elem())
		markValue(given[i], i)
	}
	call := method.Call
	if method.Type().IsVariadic() {
		call = method.CallSlice
	}
	results := call(given)
	return fmt.Sprint(results[len(results)-1], " ", method.Type())
}

func TestEachCallIsInOneGroupWithTheSameArguments(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	client := reflect.ValueOf((&Client{connection: echoTransport{}}).WithProject("shop"))
	flat := map[string]reflect.Value{}
	grouped := map[string][]string{}
	for i := 0; i < client.NumMethod(); i++ {
		name, method := client.Type().Method(i).Name, client.Method(i)
		flat[strings.ToLower(name)] = method
		if strings.HasSuffix(name, "API") && method.Type().NumIn() == 0 {
			group := method.Call(nil)[0]
			for j := 0; j < group.NumMethod(); j++ {
				echo := echoOf(ctx, group.Method(j))
				call, _, _ := strings.Cut(echo, " ")
				grouped[call] = append(grouped[call], echo)
			}
		}
	}
	for call := range methods {
		want := []string{echoOf(ctx, flat[strings.ReplaceAll(call, "_", "")])}
		if !reflect.DeepEqual(grouped[call], want) {
			t.Errorf("the groups send %q, want %q", grouped[call], want)
		}
	}
}
