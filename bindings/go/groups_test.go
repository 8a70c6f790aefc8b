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
	return fmt.Sprint(results[len(results)-1])
}

func TestEachCallIsInOneGroup(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	shop := (&Client{connection: echoTransport{}}).WithProject("shop")
	client := reflect.ValueOf(shop)
	sent := map[string][]string{}
	for i := 0; i < client.NumMethod(); i++ {
		if strings.HasSuffix(client.Type().Method(i).Name, "API") {
			group := client.Method(i).Call(nil)[0]
			for j := 0; j < group.NumMethod(); j++ {
				call, rest, _ := strings.Cut(echoOf(ctx, group.Method(j)), " ")
				sent[call] = append(sent[call], rest)
			}
		}
	}
	ending := fmt.Sprintf(" <nil> %p %p", shop, ctx)
	for call := range methods {
		if len(sent[call]) != 1 || !strings.HasSuffix(sent[call][0], ending) {
			t.Errorf("the groups send %s as %q, want it once, ending in %q", call, sent[call], ending)
		}
	}
}
