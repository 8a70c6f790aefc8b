//go:build cgo && !cluster_pure

package cluster

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"time"
)

// invertedConn stands for a host's encryption. Using its descriptor would bypass it.
type invertedConn struct{ *net.TCPConn }

func invertedBytes(data []byte) []byte {
	made := make([]byte, len(data))
	for i, one := range data {
		made[i] = ^one
	}
	return made
}

func (c invertedConn) Write(data []byte) (int, error) { return c.TCPConn.Write(invertedBytes(data)) }

func (c invertedConn) Read(data []byte) (int, error) {
	size, err := c.TCPConn.Read(data)
	copy(data, invertedBytes(data[:size]))
	return size, err
}

func runtimeWithDial(t *testing.T, dial func(context.Context, DialRequest) (HostConnection, error)) *Runtime {
	t.TempDir()
	runtime, err := NewRuntime(RuntimeOptions{Insecure: true, Dialer: &Dialer{dial, time.Hour}})
	check(t, err)
	t.Cleanup(func() { runtime.Close() })
	return runtime
}

var _ map[RuntimeOptions]bool // Released programs may compare options.

func neverDial(context.Context, DialRequest) (HostConnection, error) { return HostConnection{}, io.EOF }

func expectHangUp(t *testing.T, conn net.Conn) {
	t.Helper()
	conn.SetDeadline(time.Now().Add(patience))
	_, err := io.ReadAll(conn)
	check(t, err)
}

func TestHostPortCarriesALogOverAnyConn(t *testing.T) {
	t.Parallel()
	for _, wrap := range []func(net.Conn) net.Conn{
		func(conn net.Conn) net.Conn { return conn },
		func(conn net.Conn) net.Conn { return invertedConn{conn.(*net.TCPConn)} },
	} {
		wrap := wrap
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		check(t, err)
		defer listener.Close()
		server := runtimeWithDial(t, neverDial)
		options := alone(t)
		options.Members[1], options.ServeClients = listener.Addr().String(), true
		openLog(t, server, options)
		go func() {
			for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
				given := HostConnection{Conn: wrap(conn), Received: make([]byte, 3), Peer: AuthenticatedClient()}
				io.ReadFull(given.Conn, given.Received)
				conn.SetDeadline(time.Unix(1, 0))
				server.Accept(given)
			}
		}()
		client, err := runtimeWithDial(t, func(_ context.Context, to DialRequest) (HostConnection, error) {
			conn, err := net.Dial("tcp", to.Address)
			if err != nil {
				return HostConnection{}, err
			}
			return HostConnection{Conn: wrap(conn), Peer: AuthenticatedMember(1)}, nil
		}).OpenLogClient(LogClientOptions{Cluster: 7, Members: []string{options.Members[1]}})
		check(t, err)

		_, err = client.Append(patient(t), make([]byte, 700_000))
		check(t, err)
	}
}

func TestHostPortClosesRefusedConnections(t *testing.T) {
	t.Parallel()
	runtime := runtimeWithDial(t, neverDial)
	refused := func(peer AuthenticatedPeer, expected error) {
		ours, theirs := net.Pipe()
		if err := runtime.Accept(HostConnection{Conn: theirs, Peer: peer}); !errors.Is(err, expected) {
			t.Fatal(err, "instead of", expected)
		}
		expectHangUp(t, ours)
	}
	refused(AuthenticatedPeer{}, ErrNotFound)
	refused(AuthenticatedMember(0), ErrInvalidArgument)
	runtime.Close()
	refused(AuthenticatedClient(), ErrClosed)
}

func TestHostPortCancelsADialAtCloseAndClosesItsConnection(t *testing.T) {
	t.Parallel()
	ours, theirs := net.Pipe()
	begun := make(chan struct{})
	runtime := runtimeWithDial(t, func(ctx context.Context, _ DialRequest) (HostConnection, error) {
		close(begun)
		<-ctx.Done()
		return HostConnection{Conn: theirs}, nil
	})
	_, err := runtime.OpenLogClient(LogClientOptions{Cluster: 7, Members: []string{freeAddress(t)}})
	check(t, err)
	<-begun

	runtime.Close()

	expectHangUp(t, ours)
}
